// Small nodes, and a string that has no room for its copies on them.
#pragma once

#include "tests/simulation/scenarios/fleet.h"
#include "tests/simulation/workloads/raw_connection.h"

namespace sim {

inline constexpr size_t kUploadBytes = 16 << 20;  // The pool has 14 MB, and the keys get about 45.

inline Plan UploadPlan(uint32_t partitions, const std::string& policy) {
  Plan plan{.traits = {"forwarding", "one-redis"},
            .partitions = partitions,
            .settings = {
                {"maxmemory-policy", policy}, {"rdb-save", "no"}, {"election-timeout-ms", "1500"}}};
  plan.settings["compression"] = "no";  // The pages are zeros, and would fill no cache.
  plan.hardware.container_bytes = 96 << 20;
  plan.hardware.program_bytes = 24 << 20;
  plan.limits = {.segment_bytes = 8 << 20};
  return plan;
}

inline std::string UploadValue(char letter, size_t size = kUploadBytes) {
  std::string value(size, '\0');
  for (size_t at = 0; at < size; at += 100'003) value[at] = letter;
  value.back() = letter;
  return value;
}

inline uint64_t InfoNumber(Fleet& fleet, Seat seat, const std::string& section,
                           const std::string& field) {
  const std::string info = fleet.Ask(seat, {"INFO", section});
  return std::stoull(info.substr(info.find("\n" + field + ":") + field.size() + 2));
}

inline uint64_t KeyBytesOn(Fleet& fleet, Seat seat) {
  return InfoNumber(fleet, seat, "memory", "process_memory_data");
}

inline std::string AwaitOutput(Fleet& fleet, RawConnection& connection, const std::string& end) {
  std::string output;
  REQUIRE(fleet.Until([&] { return (output += connection.TakeOutput()).ends_with(end); }));
  return output;
}

}  // namespace sim
