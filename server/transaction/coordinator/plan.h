// Turns a client's call into locks and work for the partitions, and their replies into the
// client's. A plan sends nothing itself; SpanningTransaction does.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/partition/execution/errors.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/execution/step_runner.h"
#include "server/partition/execution/transaction_messages.h"
#include "server/transaction/coordinator/environment.h"

namespace server {

struct CallSequence;

template <typename T>
using ByPartition = std::map<uint32_t, T>;

inline constexpr std::string_view kIsAwaited = "+yes\r\n";  // See commands::kAwaitedKeys.

// What a blocking command waits for. See commands::kAwaitKeys.
struct Awaited {
  std::string_view kind;
  std::vector<std::pair<std::string, std::string>> keys;  // With their details.
  int64_t timeout_ms = 0;
};

class Plan {
 public:
  struct Next {
    std::string_view error = {};
    ByPartition<LockRequest> locks = {};  // If there are any, OnLocked is called again.
    ByPartition<Work> work = {};          // Beside `locks`, it runs at once; see replays().
    bool relays = false;  // The round passes on a piece, and does not make later ones longer.
    ByPartition<size_t> reply_bytes = {};  // What the work will return; see ReserveReplies.
  };

  virtual ~Plan() = default;

  // Whether it may take many rounds of locks, and work as large as kExtendedBytesMax.
  virtual bool is_unbounded() const { return false; }
  // Whether it applies the effects of a standby's source; see StepRequest::replays.
  virtual bool replays() const { return false; }
  // For the reserve of a store. `call` is the transaction's, and may only stand for the real work.
  virtual WriteKind FindWriteKind(const PartitionCall& call) const { return KindOf(call); }
  // Starts an attempt. The caller sets Claim::writes.
  virtual ByPartition<LockRequest> Begin() = 0;
  virtual Next OnLocked(ByPartition<StepReply> granted) = 0;
  // True if the work writes in every partition and is known without the other partitions' locks.
  // OnLocked then gets the decider's alone.
  virtual bool only_writes() const { return false; }
  // These partitions, in ascending order, are slow to answer before the decision. Returns true if
  // the plan has passed its work to other transactions. This one then ends without a reply.
  virtual bool Regroup(std::span<const uint32_t> /*silent*/) { return false; }
  virtual bool may_regroup() const { return false; }
  // Asked just before the commit. If it returns true, the transaction fails instead.
  virtual bool HasLostClient() { return false; }
  // An attempt was refused. Returns true if the next one will need less at once.
  virtual bool Shrink() { return false; }
  // The transaction ends without having run, perhaps because of these partitions.
  virtual void OnFailed(std::span<const uint32_t> /*partitions*/) {}
  // An attempt will never commit. Another may follow, perhaps after a wait.
  virtual void OnAborted() {}
  virtual void OnUncertain() {}  // The coordinator will never learn whether it has committed.
  virtual void OnCommitted() {}
  // False if the reply is known without those of the work.
  virtual bool needs_replies() const = 0;
  virtual std::string Reply(ByPartition<std::vector<std::string>> replies) = 0;
  // After Reply: set if the command has found nothing and blocks.
  virtual std::optional<Awaited> Block() { return std::nullopt; }

  // Whether the call may run with others instead; see CallGroups.
  virtual bool may_join_group() const { return false; }
  // Replaces Reply after such a run. Returns nullopt if the call has done nothing, and must run
  // again by this plan.
  virtual std::optional<std::string> AdoptReply(std::string reply) { return reply; }
};

// Whether a partition that refuses to grow for this reason also refuses the command.
inline bool RefusalApplies(std::string_view refusal, const Command& command) {
  return !refusal.empty() &&
         (command.flags & (refusal == kOutOfMemoryError ? kGrows : kWrite)) != 0;
}

// The plans, in order of preference. All but the last return null for a call that they cannot run.
// The arguments must outlive the plan.

// A step of STANDBY runs in all partitions.
std::unique_ptr<Plan> MakeStandbyPlan(const PartitionCall& call, const CoordinatorEnvironment& env);
// A single pop, move or stream read inspects its keys, and then runs as commands on one key each.
std::unique_ptr<Plan> MakeProbePlan(const PartitionCall& call, const CoordinatorEnvironment& env);
// Each command runs where its keys are, in parts if it treats keys independently.
std::unique_ptr<Plan> MakeSplitPlan(const PartitionCall& call, const CoordinatorEnvironment& env);
// Everything runs in a Workspace, and the partitions get the effects.
std::unique_ptr<Plan> MakeWorkspacePlan(const PartitionCall& call,
                                        const CoordinatorEnvironment& env, uint64_t seed);
// The same for several calls, whose replies it leaves in `sequence`.
std::unique_ptr<Plan> MakeWorkspacePlan(CallSequence& sequence, const CoordinatorEnvironment& env,
                                        uint64_t seed);

}  // namespace server
