// How many partitions lack replicas, and what the cluster does about it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace server {

// With more replicas than this, a partition survives the death of one node by itself.
inline constexpr uint32_t kFewReplicasMax = 2;

struct alignas(8) HealingStatus {  // It fits in an atomic word.
  enum class State : uint8_t {
    kOk,
    kWaiting,  // A node is missing, and heal-after has not passed.
    kRebuilding,
    // The reasons why nothing is rebuilt.
    kOff,
    kMaintenance,
    kTooManyMissing,
    kTooFewNodes,
    kNoRoom,
    kNoMajority,
  };

  uint16_t under_replicated = 0;  // They have fewer replicas than replication-factor.
  uint16_t at_risk = 0;           // The death of one more node could stop them.
  State state = State::kOk;
  bool operator==(const HealingStatus&) const = default;
};

constexpr std::string_view WordOf(HealingStatus::State state) {
  constexpr std::string_view kWords[] = {
      "ok",          "waiting",          "rebuilding",    "off",
      "maintenance", "too-many-missing", "too-few-nodes", "no-room",
      "no-majority"};
  return kWords[static_cast<size_t>(state)];
}

}  // namespace server
