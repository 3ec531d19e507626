// Checks pushes and blocking pops. No element is delivered twice, and none after a refused push. An
// element may be lost only to a pop whose client has not learned its outcome, one to each.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulation/linearizability/history.h"
#include "tests/simulation/machine/event_queue.h"

namespace sim {

struct QueueHistory {
  struct Element {
    std::string list;
    uint64_t number;  // The index of its push.
  };
  struct Push {
    std::string list;
    Time invoked = 0;
    Time returned = 0;
    linearizability::Outcome outcome = linearizability::Outcome::kUnknown;
  };
  struct Pop {
    std::vector<std::string> lists;
    Time invoked = 0;
    Time returned = 0;  // Or when its client left.
    linearizability::Outcome outcome = linearizability::Outcome::kUnknown;
    std::optional<Element> taken = {};
  };

  std::vector<Push> pushes = {};
  std::vector<Pop> pops = {};
  std::vector<Element> left = {};  // In the lists at the end.
  // Without faults, a push soon wakes a pop, and the pop of a client that has left soon ends.
  bool healthy = false;
};

// Describes the first violation, or returns an empty string.
std::string CheckQueues(const QueueHistory& history);

}  // namespace sim
