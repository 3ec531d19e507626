#include "server/shard/step_queue.h"

#include <doctest/doctest.h>

#include <string>

namespace server {
namespace {

struct TimedSteps {
  // Adds work that never ends. Each of its steps takes half of the shortest slice.
  void Start(char name) {
    queue.Add([this, name] {
      now_ns += StepQueue::kSliceNsMin / 2;
      trace += name;
      Start(name);
    });
  }

  std::string SliceAfter(uint64_t pause_ns) {
    now_ns += pause_ns;
    queue.RunSlice([this] { return now_ns; });
    return std::exchange(trace, {});
  }

  StepQueue queue;
  uint64_t now_ns = 0;
  std::string trace;
};

TEST_CASE_FIXTURE(TimedSteps, "step queue: all work shares one short slice") {
  for (const char name : {'a', 'b', 'c'}) Start(name);
  CHECK(SliceAfter(StepQueue::kSliceNsMax) == "ab");
  CHECK(SliceAfter(0) == "ca");
}

TEST_CASE_FIXTURE(TimedSteps, "step queue: steps get as much time as clients took, up to a limit") {
  Start('a');
  CHECK(SliceAfter(0).size() == 2);
  CHECK(SliceAfter(3 * StepQueue::kSliceNsMin).size() == 6);
  CHECK(SliceAfter(100 * StepQueue::kSliceNsMax).size() == 40);
}

}  // namespace
}  // namespace server
