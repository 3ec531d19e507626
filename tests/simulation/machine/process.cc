#include "tests/simulation/machine/process.h"

#include <algorithm>
#include <cassert>

#include "tests/simulation/machine/machine.h"

namespace sim {

Thread& Process::Spawn(std::function<void()> body) {
  return threads_.emplace_back(machine_.world().queue, this, [this, body = std::move(body)] {
    body();
    WakeAll(Thread::current());
  });
}

bool Process::at_rest() const { return std::ranges::none_of(threads_, &Thread::in_loop_callback); }

void Process::WaitOn(const void* address, Time until) {
  const std::pair own(address, Thread::current());
  waiters_.push_back(own);
  own.second->Park(until);
  std::erase(waiters_, own);
}

void Process::WakeAll(const void* address) {
  for (const auto& [awaited, thread] : waiters_) {
    if (awaited == address) thread->Wake(machine_.SchedulingDelay());
  }
}

int Process::Open(std::shared_ptr<Descriptor> descriptor) {
  descriptors_[next_descriptor_] = std::move(descriptor);
  return next_descriptor_++;
}

void Process::Close(int number) {
  const auto entry = descriptors_.extract(number);
  assert(!entry.empty() && "a descriptor is closed twice");
  entry.mapped()->on_ready = nullptr;
  entry.mapped()->on_polled = nullptr;
  entry.mapped()->Close();
}

void Process::Exit(int code) {
  exit_code_ = code;
  while (true) Thread::current()->Park();
}

void Process::End() {
  ended_ = true;
  while (!descriptors_.empty()) Close(descriptors_.begin()->first);
}

}  // namespace sim
