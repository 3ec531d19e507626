// Failpoints of programs that tests may break on purpose.
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <thread>

#include "storage/disk/failpoint.h"

namespace storage {
namespace {

// This state is global because it comes from the process's environment.
FailpointSet& FromEnvironment() {
  static FailpointSet& set = *[] {
    auto* parsed = new FailpointSet;
    const char* text = std::getenv("LOOMCACHE_FAILPOINTS");
    const std::string errors = parsed->Parse(text == nullptr ? "" : text);
    if (!errors.empty()) std::fputs(errors.c_str(), stderr);
    return parsed;
  }();
  return set;
}

}  // namespace

bool Failpoint(std::string_view name) {
  const FailpointSet::Decision decision = FromEnvironment().Pass(name);
  switch (decision.action) {
    case FailpointSet::Action::kNone:
      return false;
    case FailpointSet::Action::kCrash:
      kill(getpid(), SIGKILL);
      return true;
    case FailpointSet::Action::kSleep:
      std::this_thread::sleep_for(std::chrono::milliseconds(decision.sleep_ms));
      return false;
    case FailpointSet::Action::kFail:
      return true;
  }
  return false;
}

bool HasFailpoints() { return true; }

}  // namespace storage
