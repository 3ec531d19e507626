// A blocking command on keys of several partitions. While it finds nothing, it waits at each of
// them without locks. Then it runs again, and waits on if another client was faster.
//
// The waits take no element, and only the transaction does. Otherwise two partitions could each
// remove an element for a client that can have only one.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "server/partition/notification/wait_alarms.h"
#include "server/transaction/coordinator/call_groups.h"

namespace server {

class SpanningWait : public std::enable_shared_from_this<SpanningWait> {
 public:
  // `alarms` reports `id` when Tick has work, and once the wait is answered.
  SpanningWait(TransactionContext& context, CallGroups& groups, WaitAlarms& alarms, uint64_t id,
               SpanningCall call, std::shared_ptr<Plan> plan);

  void Run();
  // Ends the wait if it has timed out, or if its client has left or was unblocked.
  void Tick();
  bool answered() const { return answered_; }
  bool blocked() const { return !waits_.empty(); }
  bool has_timeout() const { return timeout_ms_ != 0; }

 private:
  void OnReply(Outcome outcome);
  void Await(const Awaited& awaited);
  void OnWoken(bool failed);
  bool EndIfDue();
  void CancelWaits();
  void Answer(Outcome outcome);
  uint64_t deadline_ms() const { return has_timeout() ? began_ms_ + timeout_ms_ : 0; }

  TransactionContext& context_;
  CallGroups& groups_;
  WaitAlarms& alarms_;
  const uint64_t id_;
  const SpanningCall client_;
  const std::shared_ptr<Plan> plan_;
  uint64_t map_version_;
  const uint64_t began_ms_;
  bool has_blocked_ = false;
  uint64_t timeout_ms_ = 0;
  std::vector<std::shared_ptr<KeyWait>> waits_;  // One for each partition.
  bool answered_ = false;
};

}  // namespace server
