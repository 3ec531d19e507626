// The messages from the source of a move of slots to its target, and the replies. `Fields` defines
// their wire format; see base/field_codec.h.
#pragma once

#include <cstdint>
#include <tuple>
#include <vector>

#include "base/field_codec.h"
#include "server/partition/execution/log_readers.h"
#include "server/partition/execution/slot_record.h"
#include "server/partition/execution/transaction_messages.h"

namespace server {

// Every chunk may be lost, delayed or repeated.
struct SlotChunk {
  discovery::SlotEpoch move = 0;
  uint64_t attempt = 0;   // Random, and never 0.
  uint64_t number = 0;    // Chunk 0 is empty, and begins the attempt
  uint64_t replaces = 0;  // if the target's last attempt is this one.
  bool is_last = false;   // The source is locked, and has no further change.
  std::vector<KeyChange> changes = {};
  std::vector<WatchToken> watches = {};  // With `is_last`: those that the target continues.
  std::vector<LogReader> readers = {};   // Likewise.
  std::string standby = {};  // Likewise: the source's StandbyRecord, if it is a standby.
  static auto Fields(auto& self) {
    return std::tie(self.move, self.attempt, self.number, self.replaces, self.is_last, self.changes,
                    self.watches, base::kMayEnd, self.readers, base::kMayEnd, self.standby);
  }
  // Release 0.4.0 would refuse even an empty list of readers.
  std::string Encode() const {
    std::string bytes = base::EncodeFields(*this);
    if (standby.empty())
      bytes.resize(bytes.size() - (readers.empty() ? 2 : 1) * sizeof(base::FixedWidth::Size));
    return bytes;
  }
};

// It follows the byte '+', and leaves once what it reports is committed.
struct SlotChunkReply {
  enum class Status : uint8_t {
    kStored,
    kNotYet,      // Send the chunk again later.
    kStartAgain,  // The attempt cannot continue.
    kNoRoom,      // Like kNotYet, because a replica lacks the memory.
  };
  Status status = Status::kStored;
  uint64_t attempt = 0;                    // The target's last one.
  std::vector<ForeignTally> tallies = {};  // The keys that have arrived.
  static auto Fields(auto& self) { return std::tie(self.status, self.attempt, self.tallies); }
};

}  // namespace server
