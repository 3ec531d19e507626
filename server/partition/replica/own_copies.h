// Keeps a follower's values that a snapshot lacks, because the leader could not read them. The
// follower may have the last intact copies (docs/internals/tiering.md).
//
// It has missed writes, so a copy counts only if it has the checksum of the leader's record.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/memory_budget.h"
#include "server/partition/replica/snapshot_rows.h"
#include "storage/keyspace/keyspace.h"
#include "storage/tier/keyspace/value_tier.h"

namespace server {

// The copies for one chunk of a snapshot.
class OwnCopies {
 public:
  // On the keyspace's thread. `rows` must have seen all earlier chunks.
  OwnCopies(std::string_view chunk, SnapshotRowJoiner& rows, storage::Keyspace& keyspace,
            base::BudgetRef memory);

  // Writes the row of the chunk, or a copy in its place. It waits for the disk, on any thread.
  storage::Status Put(const storage::CheckpointRow& row, storage::CheckpointWriter& writer) const;

 private:
  struct Copy {
    std::shared_ptr<storage::ValueFile> file = nullptr;  // Null: it is in `encoded`.
    storage::Location location = {};
    std::string encoded = {};
  };

  void Add(const storage::CheckpointRow& row, storage::Keyspace& keyspace);
  std::optional<std::string> ValueFor(const storage::CheckpointRow& row, const Copy& copy) const;

  base::BudgetRef memory_;
  base::Reservation encoded_memory_;
  std::map<storage::KeyName, Copy> copies_;
};

}  // namespace server
