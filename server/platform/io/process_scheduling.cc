#include "server/platform/io/process_scheduling.h"

#include <sched.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>

#include "server/platform/config/cpu_list.h"
#include "server/platform/logging/logging.h"

namespace server {

bool OomScore::Apply(const Settings& settings) {
  constexpr const char* kFile = "/proc/self/oom_score_adj";
  constexpr int kMax = 1000;
  if (settings.oom_score_adj == OomScoreAdj::kNo && !before_) return true;
  if (!before_) {
    int now = 0;
    std::ifstream(kFile) >> now;
    before_ = now;
  }
  int score = *before_;
  if (settings.oom_score_adj != OomScoreAdj::kNo) {
    const auto value = static_cast<int>(settings.oom_score_adj_values[0]);
    score = settings.oom_score_adj == OomScoreAdj::kRelative ? *before_ + value : value;
  }
  std::ofstream file(kFile);
  file << std::clamp(score, -kMax, kMax) << std::flush;
  if (!file) {
    logging::Warn("cannot set {} to {}: {}", kFile, score, std::strerror(errno));
    return false;
  }
  if (settings.oom_score_adj == OomScoreAdj::kNo) before_.reset();
  return true;
}

void PinThread(pthread_t thread, const std::string& cpus) {
  if (cpus.empty()) return;
  cpu_set_t set;
  CPU_ZERO(&set);
  for (const int cpu : ParseCpuList(cpus).value_or(std::vector<int>())) CPU_SET(cpu, &set);
  const int error = pthread_setaffinity_np(thread, sizeof set, &set);
  if (error != 0) logging::Warn("cannot run on processors {}: {}", cpus, std::strerror(error));
}

}  // namespace server
