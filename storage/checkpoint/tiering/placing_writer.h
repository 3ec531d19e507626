// Writes a checkpoint of a TieredStore. Movable values go into new value files, and their rows
// become references. A reference into a file that is being emptied moves its value too.
//
// If the plan obeys the limit, a new value stays in its row while the files are near
// ValueDisk::file_bytes_max. The rest of that space is for the records that move.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/checkpoint/capture.h"
#include "storage/checkpoint/tiering/tiered_store.h"
#include "storage/keyspace/tiering/value_reference.h"
#include "storage/tier/value_reads.h"

namespace storage {

class PlacingWriter final : public CheckpointWriter {
 public:
  PlacingWriter(TieredStore& store, PartitionId partition, std::unique_ptr<CheckpointWriter> rows,
                TierPlan plan);
  ~PlacingWriter() override;

  Status Put(const CheckpointRow& row) override;
  Status Delete(int database, uint64_t hash, std::string_view key) override {
    return rows_->Delete(database, hash, key);
  }
  Status DeleteDatabase(int database) override { return rows_->DeleteDatabase(database); }
  uint64_t bytes() const override { return rows_->bytes() + value_bytes_; }
  Status WritePart(Fill fill) override { return rows_->WritePart(fill); }  // Values stay in rows.
  Status Finish(const CheckpointInfo& info) override;
  Status Ingest() override;

  // The locations that have become durable since the last call. They hold even if the checkpoint
  // fails.
  std::vector<Relocation> TakeRelocations() { return std::exchange(durable_, {}); }
  bool has_declined() const { return has_declined_; }  // The limit has kept a value in its row.
  size_t dictionary_bytes() const { return BytesOf(plan_.dictionaries); }

 private:
  friend class TieredStore;

  struct Huge;

  Status PutStart(CheckpointRow row);
  Status PutBlocks(const CheckpointRow& row);
  bool HasRoom(uint64_t bytes);
  Status PutReference(const CheckpointRow& row);
  Status PutPlaced(CheckpointRow row, ValueReference reference, const Location& from);
  Status MoveBlocks(const CheckpointRow& row, ValueReference reference, ValueFile& file);
  Status Keep(const CheckpointRow& row, uint32_t file);
  Status OpenFile();
  Status Drain();
  Status Write();
  Status Sync();

  TieredStore& store_;
  const PartitionId partition_;
  const std::unique_ptr<CheckpointWriter> rows_;
  TierPlan plan_;
  bool captured_ = true;  // False: the rows come from a peer, and have no marks.
  ValueCursor cursor_;
  std::string begun_;           // The first pieces of a value that may be movable.
  bool is_passing_ = false;     // The current value stays in its row.
  size_t mark_bytes_ = 0;       // At its start.
  std::unique_ptr<Huge> huge_;  // The current value goes into blocks.
  bool has_declined_ = false;
  std::set<uint32_t> kept_;    // Files that could not be emptied.
  TieredStore::NewFile file_;  // Null until there is a value for it.
  std::string unwritten_;      // Records for the end of file_.
  uint64_t file_bytes_max_ = 0;
  size_t unsynced_bytes_ = 0;
  std::vector<Relocation> unsynced_;
  std::vector<Relocation> durable_;
  std::vector<uint32_t> listed_;
  std::string row_;
  uint64_t value_bytes_ = 0;
};

}  // namespace storage
