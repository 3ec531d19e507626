#include "tests/simulation/workloads/stage.h"

#include <algorithm>

namespace sim {

void Stage::AwaitSilence() {
  while (!calm()) Sleep(100 * kMillisecond);
  Sleep(plan.timeout_max + kSecond);
}

void Stage::AwaitCall(const std::string& title,
                      const std::function<void(std::function<void()>)>& begin) {
  const auto called = std::make_shared<bool>(false);
  begin([called] { *called = true; });
  Await(kServesWithin, title, [called] { return *called ? "" : "it does not end"; });
}

void Stage::Together(const std::vector<std::function<void()>>& bodies) {
  std::vector<const Thread*> threads;
  threads.reserve(bodies.size());
  for (const auto& body : bodies) threads.push_back(&Spawn(body));
  while (violation().empty() && !std::ranges::all_of(threads, &Thread::ended))
    Sleep(50 * kMillisecond);
}

}  // namespace sim
