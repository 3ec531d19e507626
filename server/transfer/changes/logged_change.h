// What a log entry means to the keys of the whole cluster, whatever its partitions are
// (docs/internals/changes.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "server/partition/execution/change_messages.h"
#include "server/partition/execution/log_readers.h"

namespace server {

struct LoggedChange {
  enum class Kind : uint8_t {
    kEffects,
    kPrepared,   // The partition will run its work of the transaction, unless that is aborted.
    kCommitted,  // Its work follows.
    kEnded,      // The partition has no more work in the transaction.
  };

  Kind kind = Kind::kEffects;
  base::Stamp stamp = 0;
  uint32_t partition = 0;
  raft::Index index = 0;
  std::string transaction = {};  // The id of a transaction across partitions, or empty.
  std::string effects = {};      // As in effect_batch.h, without markers and receipts.
  std::string keys = {};         // A KeySet, if the only effect flushes or swaps just these.
  uint32_t writers = 0;  // Of a conditional decision: it commits once that many have prepared.

  size_t bytes() const { return sizeof *this + effects.size() + keys.size(); }
  static auto Fields(auto& self) {
    return std::tie(self.kind, self.stamp, self.partition, self.index, self.transaction,
                    self.effects, self.keys, self.writers);
  }
};

struct EntryChanges {
  base::Stamp stamp = 0;
  std::vector<LoggedChange> changes = {};
  std::optional<Departure> departure = {};
  std::string_view error = {};  // Why a reader cannot get past the entry: "partition 3 ...".
};

EntryChanges ChangesOf(uint32_t partition, const LoggedEntry& entry);

}  // namespace server
