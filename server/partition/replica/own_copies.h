// Keeps a follower's values that a snapshot lacks, because the leader could not read them. The
// follower may have the last intact copies (docs/internals/tiering.md).
//
// It has missed writes, so a copy counts only if it has the checksum of the leader's record.
//
// Equal values can have different records, and the copy is then given up. Each replica has its own
// order for the members of a hash table, and sorting them would slow down every checkpoint.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "server/partition/replica/snapshot_rows.h"
#include "storage/checkpoint/tiering/tiered_store.h"
#include "storage/keyspace/keyspace.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {

// The copies for one chunk of a snapshot. They pass through files, so that a shortage of memory
// costs none.
class OwnCopies {
 public:
  // On the keyspace's thread. `rows` must have seen all earlier chunks. It blocks to write the
  // values that are in no file yet.
  void Find(std::string_view chunk, SnapshotRowJoiner& rows, storage::Keyspace& keyspace,
            storage::TieredStore& store, storage::PartitionId partition);

  // Writes the row of the chunk, or a copy in its place. It waits for the disk, on any thread. It
  // fails while a copy cannot be read, until ValueRepair has mended that copy or given it up.
  storage::Status Put(const storage::CheckpointRow& row, storage::CheckpointWriter& writer) const;

 private:
  struct Copy {
    std::string head;                                    // The leader's, since a record has none.
    std::shared_ptr<storage::ValueFile> file = nullptr;  // Null: the value is too small for one.
    storage::Location location = {};
    std::string small_payload = {};
  };

  void Add(const storage::KeyName& key, std::string_view lost_row, storage::Keyspace& keyspace);
  static storage::Status PutFromFile(const storage::CheckpointRow& row, const Copy& copy,
                                     storage::CheckpointWriter& writer);

  storage::Status status_;
  std::map<storage::KeyName, Copy> copies_;
};

}  // namespace server
