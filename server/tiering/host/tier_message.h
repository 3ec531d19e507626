// What the replicas of a partition tell each other about their values. A message may be lost.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/field_codec.h"
#include "raft/core/types.h"

namespace server {

// It travels as EncodeFields writes it. Only the first two kinds have a database and a key.
struct TierMessage {
  enum Kind : uint8_t {
    kValueWanted = 1,  // The sender's record of the key's value is damaged.
    kValue = 2,        // The answer. It may be another version than the one that is wanted.
    kWarmUp = 3,       // The sender leads, and is about to hand over to the receiver.
    kWarm = 4,         // The answer, once the values are in memory.
  };

  uint8_t kind = 0;
  uint16_t database = 0;
  std::string key = {};
  std::string value = {};  // As storage::ValueRead has it.

  static auto Fields(auto& self) {
    return std::tie(self.kind, self.database, self.key, self.value);
  }
};

using SendTierMessage = std::function<void(raft::NodeId to, const TierMessage& message)>;

}  // namespace server
