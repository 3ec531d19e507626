#include "server/commands/standby.h"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "base/field_codec.h"
#include "base/system_random.h"
#include "server/api/services.h"
#include "server/api/session.h"
#include "server/call/errors.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/execution/standby_record.h"

namespace server::commands {
namespace {

void SubmitStandbyStep(Services& node, std::string_view step, OnOutcome answer) {
  if (node.state.clustered() && !node.topology()->formed)
    return answer(Outcome::Refused("CLUSTERDOWN This node is in no cluster yet"));
  PartitionCall request = PeerCallOf(kStandbyStep, step);
  SetCaller(request, {.forwards = true}, /*may_span=*/false);
  node.transactions->Coordinate(std::make_shared<const PartitionCall>(std::move(request)),
                                std::move(answer));
}

// A new role must outlast a power failure whatever appendfsync says, or two clusters could take
// writes. So the reply waits until a majority of each partition has synced its entry.
class RoleChange final : public std::enable_shared_from_this<RoleChange> {
 public:
  RoleChange(Services& node, OnOutcome answer) : node_(node), answer_(std::move(answer)) {}

  void Run(StandbyStep::Kind kind) {
    const StandbyStep step{kind, {.serial = base::RandomBits()}};
    SubmitStandbyStep(node_, base::EncodeFields(step),
                      std::bind_front(&RoleChange::OnCommitted, shared_from_this()));
  }

 private:
  void OnCommitted(Outcome outcome) {
    if (outcome.is_error()) return answer_(std::move(outcome));
    const std::string_view bulk = resp::BulkOf(outcome.reply).value_or("");
    const std::optional<StandbyReply> reply = base::DecodeFields<StandbyReply>(bulk);
    if (!reply || reply->record.state == StandbyState::kNever)
      return answer_(Outcome::Replied(OkReply()));
    indexes_ = reply->indexes;
    Poll();
  }

  void Poll() {
    constexpr int64_t kPollMs = 10;
    constexpr int kPollsMax = 1000;
    bool is_synced = true;
    for (uint32_t partition = 0; partition < indexes_.size(); ++partition)
      is_synced = (indexes_[partition] == 0 || PollPartition(partition)) && is_synced;
    if (is_synced) return answer_(Outcome::Replied(OkReply()));
    if (++polls_ == kPollsMax)
      return answer_(Outcome::Refused("UNCERTAIN The new role is not on the disks yet"));
    node_.scheduler.After(kPollMs, [self = shared_from_this()] { self->Poll(); });
  }

  // Returns true once a majority has synced.
  bool PollPartition(uint32_t partition) {
    const PartitionPlacement* placement =
        node_.state.clustered() ? node_.state.PlacementOf(partition) : nullptr;
    const std::vector<raft::NodeId> replicas =
        placement != nullptr ? placement->replicas : std::vector{node_.topology()->self};
    if (2 * synced_[partition].size() > replicas.size()) return true;
    for (const raft::NodeId replica : replicas) {
      if (synced_[partition].contains(replica)) continue;
      node_.persistence.ConfirmSync(replica, partition, indexes_[partition],
                                    [self = shared_from_this(), partition, replica] {
                                      self->synced_[partition].insert(replica);
                                    });
    }
    return false;
  }

  Services& node_;
  const OnOutcome answer_;
  std::vector<raft::Index> indexes_;
  std::map<uint32_t, std::set<raft::NodeId>> synced_;  // By partition.
  int polls_ = 0;
};

}  // namespace

void StandbyApply(SessionCall& call) {
  const std::optional<StandbyStep> step = base::DecodeFields<StandbyStep>(call.args[2]);
  if (!step || step->kind != StandbyStep::Kind::kApply || step->record.state > StandbyState::kGap)
    return call.reply.Error(kMalformedRequest);
  SubmitStandbyStep(call.node, call.args[2], call.session.DeferOutcome());
}

void StandbyDemote(SessionCall& call) {
  std::make_shared<RoleChange>(call.node, call.session.DeferOutcome())
      ->Run(StandbyStep::Kind::kDemote);
}

void StandbyPromote(SessionCall& call) {
  std::make_shared<RoleChange>(call.node, call.session.DeferOutcome())
      ->Run(StandbyStep::Kind::kPromote);
}

void StandbyRead(SessionCall& call) {
  SubmitStandbyStep(call.node, base::EncodeFields(StandbyStep()), call.session.DeferOutcome());
}

}  // namespace server::commands
