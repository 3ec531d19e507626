#include "server/platform/io/thread_probe.h"

#include <pthread.h>
#include <unistd.h>

#include <fstream>
#include <string>

namespace server {

ThreadProbe::ThreadProbe() : thread_id_(gettid()) {
  (void)pthread_getcpuclockid(pthread_self(), &clock_);  // Fails only for a thread that has ended.
}

uint64_t ThreadProbe::ReadCpuNs() const {
  timespec used{};
  (void)clock_gettime(clock_, &used);
  return static_cast<uint64_t>(used.tv_sec) * 1'000'000'000 + static_cast<uint64_t>(used.tv_nsec);
}

// The file begins "id (name) state", and the name may contain anything. See proc(5).
bool ThreadProbe::IsRunnable() const {
  std::string line;
  std::getline(std::ifstream("/proc/self/task/" + std::to_string(thread_id_) + "/stat"), line);
  const size_t name_end = line.rfind(')');
  return name_end != std::string::npos && line.compare(name_end, 3, ") R") == 0;
}

}  // namespace server
