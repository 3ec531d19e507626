// Where the system keeps this process among others: how soon it ends it when memory runs out, and
// on which processors its threads run.
#pragma once

#include <pthread.h>

#include <optional>
#include <string>

#include "server/config/settings.h"

namespace server {

// oom-score-adj. On one thread.
class OomScore {
 public:
  // False (logged) if the system does not let us.
  bool Apply(const Settings& settings);

 private:
  std::optional<int> before_;  // What it was before we changed it; nothing while it is that.
};

// `cpus` as the setting has them: see cpu_list.h. Empty changes nothing.
void PinThread(pthread_t thread, const std::string& cpus);

}  // namespace server
