// Threads in virtual time. Each is a fiber, and runs until it waits.
#pragma once

#include <functional>
#include <memory>

#include "server/transaction/workspace/fiber.h"
#include "tests/simulation/machine/event_queue.h"

namespace sim {

class Process;

class Thread {
 public:
  // `process` is null for a thread of the simulator itself, such as a client. The thread must live
  // as long as the queue runs.
  Thread(EventQueue& queue, Process* process, std::function<void()> body);

  static Thread* current() { return current_; }  // Null between threads.
  Process* process() const { return process_; }
  bool ended() const { return fiber_ == nullptr; }

  // Only the thread itself may call these. Park returns at `until`, after a Wake, or earlier.
  void Park(Time until = kNever);
  void Sleep(Time duration);
  void Compute(Time duration);  // Like Sleep, but counts as processor time.

  void Wake(Time delay = 0);

  Time cpu_time() const { return cpu_time_; }
  bool computing() const { return computing_; }
  uint64_t clock_reads = 0;       // Since it last waited for anything but a processor.
  bool in_loop_callback = false;  // It runs an event loop, and does not wait for events.

 private:
  void SetAlarm();
  void Run();

  static inline Thread* current_ = nullptr;  // NOLINT(readability-identifier-naming)

  EventQueue& queue_;
  Process* const process_;
  std::unique_ptr<server::Fiber> fiber_;
  Time parked_until_ = kNever;
  Time alarm_at_ = kNever;  // Most waits end early, so they share one event.
  Time cpu_time_ = 0;
  bool computing_ = false;
  bool woken_ = false;
};

}  // namespace sim
