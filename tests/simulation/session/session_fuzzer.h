// Drives several ClientSessions, and checks them after every step. Any bytes are a valid input:
// they choose the kind of server, the commands, and the order of all events.
#pragma once

#include <cstdint>
#include <span>
#include <string>

namespace sim {

struct FuzzResult {
  std::string violation;  // Empty if all checks passed.
  std::string trace;      // The steps and the output, for a person.
  uint64_t sessions = 0;
  uint64_t commands = 0;
};

FuzzResult FuzzSessions(std::span<const uint8_t> input);

}  // namespace sim
