// Lets a command wait and run again if its reply has found no memory, here or on another node. The
// command must have changed nothing (resp::WantedMemoryOf).
#pragma once

#include <cstdint>
#include <functional>

#include "base/memory_budget.h"
#include "server/client/session_status.h"

namespace server {

class ReplyRetry {
 public:
  ReplyRetry(const SessionContext& context, SessionStatus& status)
      : context_(context), status_(status), memory_(context.state.memory, base::MemoryUse::kWork) {}

  // Calls `again` later, unless the session closes. Returns false if the client must get the error.
  [[nodiscard]] bool Wait(size_t wanted_bytes, std::function<void()> again);
  // The same, but it polls `is_ready` instead of the budget.
  [[nodiscard]] bool WaitUntil(std::function<bool()> is_ready, std::function<void()> again);
  bool waits() const { return waits_; }
  // Call it when a command that may have waited has its reply.
  void End() {
    if (attempts_ == 0 || waits_) return;
    attempts_ = 0;
    Release();
  }
  void Release() { memory_.ShrinkTo(0); }  // For an attempt that takes long.

 private:
  bool BeginWait();
  void Poll(std::function<bool()> is_ready, std::function<void()> again);
  bool IsFinal(base::Grant grant, size_t wanted_bytes);
  void AskAfter(int64_t delay_ms, size_t wanted_bytes, std::function<void()> again);

  const SessionContext& context_;
  SessionStatus& status_;
  base::Reservation memory_;
  uint64_t deadline_ms_ = 0;
  uint64_t refused_ms_ = 0;  // When the budget last said kNever, or 0 after kYes.
  uint64_t grace_end_ms_ = 0;
  int attempts_ = 0;
  bool waits_ = false;
};

}  // namespace server
