// What the replicas of a partition tell each other about their values. A message may be lost.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/field_codec.h"
#include "raft/core/types.h"

namespace server {

// It travels as EncodeFields writes it.
struct TierMessage {
  enum Kind : uint8_t {
    kWarmUp = 3,  // The sender leads, and is about to hand over to the receiver.
    kWarm = 4,    // The answer, once the values are in memory.

    kKeyWanted = 5,  // The sender cannot read the key, and wants it as of `index` or later.
    kKey = 6,        // The answer, as of `term` and `index`. An empty value: the key is absent.
    kKeyUnreadable = 7,
    kKeyNotNow = 8,  // The read has failed, but that may pass.

    kCheckpointOffered = 9,  // The sender has kept a checkpoint of `term` and `index`.
    kCheckpointAccepted = 10,
    kCheckpointRefused = 11,
  };

  uint8_t kind = 0;
  uint16_t database = 0;
  std::string key = {};
  std::string value = {};  // As storage::EncodeValue writes it.
  raft::Term term = 0;
  raft::Index index = 0;

  static auto Fields(auto& self) {
    return std::tie(self.kind, self.database, self.key, self.value, base::kMayEnd, self.term,
                    self.index);
  }
  std::string Encode() const {
    return kind <= kWarm ? base::EncodeFields(kind, database, key, value)
                         : base::EncodeFields(*this);
  }
};

using SendTierMessage = std::function<void(raft::NodeId to, const TierMessage& message)>;

}  // namespace server
