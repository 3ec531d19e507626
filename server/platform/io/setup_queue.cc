#include "server/platform/io/setup_queue.h"

#include <utility>

#include "base/clock.h"

namespace server {

void SetupQueue::Run(SetupKind kind, std::function<void()> step) {
  is_used_ = true;
  Lane& lane = lanes_[static_cast<size_t>(kind)];
  lane.waiting.push_back(std::move(step));
  lane.RunWaiting();
}

bool SetupQueue::RunWaiting() {
  is_used_ = false;
  for (Lane& lane : lanes_) {
    lane.used_ns = 0;
    is_used_ = is_used_ || !lane.waiting.empty();
    lane.RunWaiting();
  }
  return is_used_;
}

void SetupQueue::Lane::RunWaiting() {
  while (!waiting.empty() && used_ns < kShareNs) {
    const std::function<void()> step = std::move(waiting.front());
    waiting.pop_front();
    const uint64_t began_ns = base::ReadMonotonicNs();
    step();
    used_ns += base::ReadMonotonicNs() - began_ns;
  }
}

}  // namespace server
