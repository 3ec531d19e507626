// The OOM score of the process and the CPU affinity of its threads.
#pragma once

#include <pthread.h>

#include <optional>
#include <string>

#include "server/platform/config/settings.h"

namespace server {

// Implements oom-score-adj. Not thread-safe.
class OomScore {
 public:
  // Logs and returns false if the system refuses the change.
  bool Apply(const Settings& settings);

 private:
  std::optional<int> before_;  // The original score, or nullopt while it is unchanged.
};

// See cpu_list.h for the syntax of `cpus`. An empty list changes nothing.
void PinThread(pthread_t thread, const std::string& cpus);

}  // namespace server
