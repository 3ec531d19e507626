// While this exists, the thread's allocations do not count as its simulated process's memory.
// Disks, sockets and checks use it, because they run on the threads of the server.
#pragma once

namespace sim {

class Uncounted {
 public:
  Uncounted() { ++depth; }
  ~Uncounted() { --depth; }
  Uncounted(const Uncounted&) = delete;
  Uncounted& operator=(const Uncounted&) = delete;

  static inline int depth = 0;  // The running thread's. Thread::Park keeps those of the others.
};

}  // namespace sim
