#include "tests/simulation/machine/threads.h"

#include <cassert>
#include <cerrno>
#include <utility>

#include "tests/simulation/machine/machine.h"
#include "tests/simulation/uncounted.h"

namespace sim {

Thread::Thread(EventQueue& queue, Process* process, std::function<void()> body)
    : queue_(queue), process_(process), fiber_(server::Fiber::Create(std::move(body))) {
  assert(fiber_ != nullptr);
  Wake();
}

void Thread::Park(Time until) {
  assert(current_ == this);
  parked_until_ = until;
  SetAlarm();
  if (!computing_) clock_reads = 0;
  const int own_errno = errno;
  const int own_depth = std::exchange(Uncounted::depth, 0);
  fiber_->Suspend();
  Uncounted::depth = own_depth;
  errno = own_errno;
}

void Thread::Sleep(Time duration) {
  const Time until = queue_.now() + duration;
  while (queue_.now() < until) Park(until);
}

void Thread::Compute(Time duration) {
  cpu_time_ += duration;
  computing_ = true;
  Sleep(duration);
  computing_ = false;
}

void Thread::Wake(Time delay) {
  if (std::exchange(woken_, true)) return;
  queue_.At(queue_.now() + delay, [this] {
    woken_ = false;
    Run();
  });
}

void Thread::SetAlarm() {
  if (parked_until_ >= alarm_at_) return;
  alarm_at_ = parked_until_;
  queue_.At(alarm_at_, [this, at = alarm_at_] {
    if (at != alarm_at_) return;
    alarm_at_ = kNever;
    parked_until_ <= queue_.now() ? Run() : SetAlarm();
  });
}

void Thread::Run() {
  if (ended() || (process_ != nullptr && process_->ended())) return;
  if (process_ != nullptr && queue_.now() < process_->paused_until)
    return Wake(process_->paused_until - queue_.now() + process_->machine().SchedulingDelay());
  current_ = this;
  fiber_->Resume();
  current_ = nullptr;
  if (fiber_->ended()) fiber_.reset();
  if (process_ != nullptr) process_->machine().AfterRunning();
}

}  // namespace sim
