// Sends the steps of transactions, and runs the callbacks for their replies in Flush. A partition
// answers from within its own functions, where it must not be given the next step.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "base/lifetime.h"
#include "server/partition/execution/next_map.h"
#include "server/transaction/coordinator/plan.h"

namespace server {

// For a transaction that waits for memory.
inline constexpr uint64_t kRoomWaitMs = 30'000;
inline constexpr uint64_t kRoomPollMs = 50;

class StepSender {
 public:
  using Task = std::function<void()>;
  using Replies = ByPartition<StepReply>;

  // Calls that were sent in parallel, and the replies so far.
  struct Round {
    std::vector<uint32_t> asked;
    std::function<void(Replies)> done;
    Replies replies = {};
    bool may_refuse = false;
    uint64_t extra_wait_ms = 0;  // Once a step has lacked memory.
    size_t joined_bytes = 0;  // The commands' replies so far, which are copied into the client's.
  };

  explicit StepSender(const CoordinatorEnvironment& env) : env_(env) {}

  void Submit(uint32_t partition, Deferred command, OnOutcome done);
  // The same for a command of the coordinator, which follows its partition's leader anywhere.
  void SubmitOwn(uint32_t partition, Deferred command, OnOutcome done);
  // Sends the calls in parallel. One that fails is repeated until `until_ms` on the slow clock.
  // With `may_refuse`, a step fails if its reply does not fit into memory.
  // The result expires after `done` was called.
  std::weak_ptr<const Round> Send(ByPartition<PartitionCall> calls, uint64_t until_ms,
                                  bool may_refuse, std::function<void(Replies)> done);
  void Send(
      uint32_t partition, const StepRequest& request,
      std::function<void(StepReply)> done = [](const StepReply&) {});
  // Both are sent in batches, so that forgetting adds few log entries.
  // The partitions in `then` forget only after `partition` has.
  void Forget(uint32_t partition, const TransactionId& id, std::span<const uint32_t> then = {});
  void EndWatch(uint32_t partition, uint64_t token);
  // Runs `task` once this node has that much room, or at `until_ms`. It waits at least a moment,
  // because another node may be making the room.
  void AfterRoom(size_t bytes, uint64_t until_ms, const std::function<void()>& task);

  void Post(Task task) { tasks_.push_back(std::move(task)); }
  void After(uint64_t delay_ms, Task task);
  void AwaitNextMap(uint64_t version, Rerouting then);

  void Flush();
  void Tick();
  bool has_work() const { return !tasks_.empty(); }
  bool idle() const { return tasks_.empty() && timers_.empty(); }

 private:
  void SendUntil(uint32_t partition, const Deferred& step, uint64_t until_ms,
                 const std::shared_ptr<Round>& round);
  StepRequest& BatchFor(uint32_t partition);
  void SendForgotten();

  const CoordinatorEnvironment& env_;
  std::vector<Task> tasks_;
  std::vector<Task> running_;  // A member, so that its memory is reused.
  std::multimap<uint64_t, Task> timers_;
  ByPartition<StepRequest> forgotten_;
  ByPartition<std::vector<std::pair<uint32_t, TransactionId>>> forgotten_next_;
  base::Lifetime lifetime_;  // Replies may outlive this.
};

// The partitions whose steps have failed with this error.
std::vector<uint32_t> FailedAlike(const StepSender::Replies& replies, std::string_view error);

inline bool AllOk(const StepSender::Replies& replies) {
  return std::ranges::all_of(replies, [](const auto& each) { return each.second.ok(); });
}

}  // namespace server
