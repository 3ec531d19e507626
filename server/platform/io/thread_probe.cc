#include "server/platform/io/thread_probe.h"

#include <pthread.h>
#include <unistd.h>

#include <fstream>
#include <string>

#include "base/clock.h"

namespace server {

ThreadProbe::ThreadProbe() : thread_id_(gettid()) {
  (void)pthread_getcpuclockid(pthread_self(), &clock_);  // Fails only for a thread that has ended.
}

uint64_t ThreadProbe::ReadCpuNs() const { return base::ReadClockNs(clock_); }

// The file begins "id (name) state", and the name may contain anything. See proc(5).
bool ThreadProbe::IsRunnable() const {
  std::string line;
  std::getline(std::ifstream("/proc/self/task/" + std::to_string(thread_id_) + "/stat"), line);
  const size_t name_end = line.rfind(')');
  return name_end != std::string::npos && line.compare(name_end, 3, ") R") == 0;
}

}  // namespace server
