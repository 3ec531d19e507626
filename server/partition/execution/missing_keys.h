// The keys that a deposed leader has given up, because truncated entries had changed them
// (docs/internals/replication.md#when-the-leader-is-deposed).
//
// All other keys stay as the log says. So an effect that uses a missing key is omitted, and its
// other keys become missing too. KeyRestorer gets them from a peer.
//
// A deposed leader keeps its keyspace, because its successor usually commits the same entries. An
// undo log could take back the other entries too, but every write would pay for it. Fetching the
// keys costs nothing until entries are truncated.
#pragma once

#include <set>
#include <span>
#include <string_view>

#include "base/memory_budget.h"
#include "raft/core/types.h"
#include "server/call/cold_values.h"
#include "server/partition/execution/partition_state.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {

class MissingKeys {
 public:
  explicit MissingKeys(PartitionState& state) : state_(state) {}

  // Deletes the keys that these executed entries have changed. Afterwards, check `is_unknown`.
  void TakeBack(std::span<const raft::Entry> entries);
  // Whether an effect that is about to be applied must be omitted. `borrow` is the marker before
  // it, or empty.
  bool Omits(int database, std::span<const std::string_view> effect,
             std::span<const std::string_view> borrow);
  // `item` is the key as of the last applied entry, or null if it was absent then.
  void Restore(const storage::KeyName& key, storage::ItemPtr item);
  // Deletes the keys for good, and returns the payload of the entry that does so on the peers.
  raft::Payload Abandon();
  void Clear();

  // The keyspace reflects every applied entry.
  bool empty() const { return names_.empty() && !is_unknown_; }
  // An effect has changed keys that it does not name, or the names do not fit into memory. The
  // keyspace is useless then.
  bool is_unknown() const { return is_unknown_; }
  const std::set<storage::KeyName>& names() const { return names_; }

 private:
  void TakeBackEffect(int database, std::span<const std::string_view> effect);
  bool UsesMissingKey(const KeyUse& effect) const;
  void AddKeysOf(const KeyUse& effect);
  void Add(int database, std::string_view key);

  PartitionState& state_;
  std::set<storage::KeyName> names_;
  size_t names_bytes_ = 0;  // Of all that were added, also of the restored ones.
  base::Reservation memory_{state_.options().memory, base::MemoryUse::kReplica};
  bool is_unknown_ = false;
};

}  // namespace server
