// What the kernel keeps for a process: threads, descriptors and signal handlers.
//
// The threads of a killed process never run again. No destructor runs, so its memory stays
// allocated, and the simulator gives each seed a real process of its own.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "tests/simulation/machine/descriptor.h"
#include "tests/simulation/machine/heap.h"
#include "tests/simulation/machine/threads.h"

namespace sim {

class Machine;

class Process {
 public:
  static constexpr int kFirstDescriptor = 1 << 20;  // The real ones are lower.

  explicit Process(Machine& machine) : machine_(machine) {}

  // Null unless the caller is a thread of a simulated process.
  static Process* current() { return Thread::current() ? Thread::current()->process() : nullptr; }
  Machine& machine() const { return machine_; }

  Thread& Spawn(std::function<void()> body);
  std::deque<Thread>& threads() { return threads_; }
  // Whether no event loop is in the middle of its work, so that checks may read the process's data.
  bool at_rest() const;

  // As a futex. The wait may end early.
  void WaitOn(const void* address, Time until = kNever);
  void WakeAll(const void* address);

  int Open(std::shared_ptr<Descriptor> descriptor);
  template <typename Kind>
  Kind& Get(int number) const {
    return static_cast<Kind&>(*descriptors_.at(number));
  }
  void Close(int number);

  [[noreturn]] void Exit(int code);  // For the process's own threads.
  const std::optional<int>& exit_code() const { return exit_code_; }
  void End();  // Closes the descriptors.
  bool ended() const { return ended_; }

  Heap heap;
  Time paused_until = 0;
  std::map<int, std::function<void()>> signal_handlers;

 private:
  Machine& machine_;
  std::deque<Thread> threads_;
  std::vector<std::pair<const void*, Thread*>> waiters_;
  std::map<int, std::shared_ptr<Descriptor>> descriptors_;
  int next_descriptor_ = kFirstDescriptor;
  std::optional<int> exit_code_;
  bool ended_ = false;
};

}  // namespace sim
