// Lets one thread see whether another is using the processor.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <ctime>

namespace server {

class ThreadProbe {
 public:
  ThreadProbe();  // Observes the calling thread.

  // The processor time that the thread has used. 0 once it has ended.
  uint64_t ReadCpuNs() const;
  // Whether the thread runs or waits for a processor. False without /proc.
  bool IsRunnable() const;

 private:
  pid_t thread_id_;
  clockid_t clock_ = 0;
};

}  // namespace server
