// Stores a large value as chunks, so that a checkpoint writes only the chunks that changed. The row
// itself is then empty, and a ChunkList names its chunks. All three are ingested together, and a
// writer learns what exists from the store alone. A failure or a crash therefore leaks nothing.
//
// Lists and chunks are stored under the row's address: its database and hash, without its key. If
// two large rows have the same address, one of them is stored whole. RENAME, MOVE and SWAPDB change
// the address, so the next checkpoint writes all chunks again.
#pragma once

#include <rocksdb/iterator.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "storage/checkpoint/checkpoint_store.h"
#include "storage/checkpoint/checkpoint_store_database.h"
#include "storage/checkpoint/chunk_list.h"
#include "storage/checkpoint/sst_files.h"

namespace storage {

// Sees every row of one checkpoint, in order, and writes chunks to `files`.
//
// A value's deleted chunks sort before its new ones, but are known only at its end. So the new ones
// wait in memory. If they are too many, they begin a file, and the deletions get a file of
// `late_deletions`, which fits into the gap before it.
class ChunkedRowWriter {
 public:
  ChunkedRowWriter(SstFiles& files, SstFiles& late_deletions)
      : files_(files), late_deletions_(late_deletions) {}

  // For an incremental checkpoint, before any row. `base` must outlive this writer.
  Status ReadBase(const CheckpointFamily& base);
  bool MayChunk(const CheckpointRow& row) const;
  // Stores the next piece of a value for which MayChunk holds.
  Status Put(const CheckpointRow& row);
  bool in_value() const { return value_ != nullptr; }
  // Deletes the earlier chunks of a row that is deleted or stored whole.
  Status Drop(const CheckpointRow& row);
  void DeleteDatabase(int database);
  Status Adopt(ChunkedRowWriter& part);     // Takes over the lists of a part of a full checkpoint.
  Status WriteLists(SstFiles& rows) const;  // After the last row.

  bool has_chunks() const;  // Whether the store will hold any after this checkpoint.

 private:
  struct Value {
    std::string address;
    bool has_earlier_chunks;
    Chunker chunker;
    std::vector<Chunker::Added> added = {};
    bool has_written = false;
  };

  Result<ChunkList> ReadList(const std::string& address) const;
  Status BeginValue(const CheckpointRow& row);
  Status WriteAdded();
  Status EndValue();

  SstFiles& files_;
  SstFiles& late_deletions_;
  std::unique_ptr<Value> value_;  // Null between values.
  const CheckpointFamily* base_ = nullptr;
  // By address, the keys of the rows whose chunks exist or were deleted one by one.
  std::map<std::string, std::string> owners_;
  // By address, the encoded lists that this checkpoint changes. An empty one is deleted.
  std::map<std::string, std::string> lists_;
};

// Reads the value of a row that is stored empty. Both functions move the iterator.
class ChunkReader {
 public:
  // Returns the value's size, or 0 if it has no chunks. `row` must not view the iterator's memory.
  Result<uint64_t> Begin(rocksdb::Iterator& iterator, const CheckpointRow& row,
                         const std::string& what);
  // The result views the iterator's memory.
  Result<std::string_view> Next(rocksdb::Iterator& iterator, const std::string& what);

 private:
  std::string address_;
  ChunkList list_;
  size_t next_ = 0;
};

}  // namespace storage
