// Sends the steps of transactions, and runs the callbacks for their replies in Flush. A partition
// answers from within its own functions, where it must not be given the next step.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/transaction/plan.h"

namespace server {

class StepSender {
 public:
  using Task = std::function<void()>;
  using Replies = ByPartition<StepReply>;

  explicit StepSender(const CoordinatorEnvironment& env) : env_(env) {}

  void Submit(uint32_t partition, Deferred command, std::function<void(std::string)> done);
  // Sends the calls in parallel. One that fails is repeated until `until_ms` on the slow clock.
  void Send(ByPartition<PartitionCall> calls, uint64_t until_ms, std::function<void(Replies)> done);
  void Send(
      uint32_t partition, const StepRequest& request,
      std::function<void(StepReply)> done = [](const StepReply&) {});
  // Both are sent in batches, so that forgetting adds few log entries.
  void Forget(uint32_t partition, const TransactionId& id);
  void EndWatch(uint32_t partition, uint64_t token);

  void Post(Task task) { tasks_->push_back(std::move(task)); }
  void After(uint64_t delay_ms, Task task);

  void Flush();
  void Tick();
  bool has_work() const { return !tasks_->empty(); }
  bool idle() const { return tasks_->empty() && timers_.empty(); }

 private:
  void SendUntil(uint32_t partition, const Deferred& step, uint64_t until_ms,
                 const std::function<void(StepReply)>& done);
  StepRequest& BatchFor(uint32_t partition);
  void SendForgotten();

  const CoordinatorEnvironment& env_;
  const std::shared_ptr<std::vector<Task>> tasks_ =
      std::make_shared<std::vector<Task>>();  // Replies may outlive this.
  std::multimap<uint64_t, Task> timers_;
  ByPartition<StepRequest> forgotten_;
};

}  // namespace server
