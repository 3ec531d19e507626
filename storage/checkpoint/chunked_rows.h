// Stores a large value as chunks, so that a checkpoint writes only the chunks that changed. The row
// itself is then empty, and a ChunkList names its chunks. All three are ingested together, and a
// writer learns what exists from the store alone. A failure or a crash therefore leaks nothing.
//
// Lists and chunks are stored under the row's address: its database and hash, without its key. If
// two large rows have the same address, one of them is stored whole.
#pragma once

#include <rocksdb/iterator.h>

#include <map>
#include <string>

#include "storage/checkpoint/checkpoint_store.h"
#include "storage/checkpoint/checkpoint_store_database.h"
#include "storage/checkpoint/chunk_list.h"
#include "storage/checkpoint/sst_files.h"

namespace storage {

// Sees every row of one checkpoint, in order, and writes chunks to `files`.
class ChunkedRowWriter {
 public:
  ChunkedRowWriter(SstFiles& files, bool allows_chunks)
      : files_(files), allows_chunks_(allows_chunks) {}

  // For an incremental checkpoint, before any row. `base` must outlive this writer.
  Status ReadBase(const CheckpointFamily& base);
  // Returns true if the value was stored as chunks. Otherwise the row's earlier chunks are deleted.
  // A deleted row is passed with an empty value.
  Result<bool> Put(const CheckpointRow& row);
  void DeleteDatabase(int database);
  Status Adopt(ChunkedRowWriter& part);     // Takes over the lists of a part of a full checkpoint.
  Status WriteLists(SstFiles& rows) const;  // After the last row.

  bool allows_chunks() const { return allows_chunks_; }
  bool has_chunks() const;  // Whether the store will hold any after this checkpoint.

 private:
  Result<ChunkList> ReadList(const std::string& address) const;
  Status Write(const std::string& address, const ChunkChanges& changes);

  SstFiles& files_;
  const bool allows_chunks_;
  const CheckpointFamily* base_ = nullptr;
  // By address, the keys of the rows whose chunks exist or were deleted one by one.
  std::map<std::string, std::string> owners_;
  // By address, the encoded lists that this checkpoint changes. An empty one is deleted.
  std::map<std::string, std::string> lists_;
};

// Returns the value of a row that is stored empty: its joined chunks, or nothing if it has none.
// It moves the iterator, so `row` must not view the iterator's memory.
Result<std::string> JoinChunks(rocksdb::Iterator& iterator, const CheckpointRow& row,
                               const std::string& what);

}  // namespace storage
