// Reads a checkpoint's rows from a keyspace without stopping it. The capture yields the state at
// the time of Begin, in slices on the owner's thread between commands. BeginChange, PutString,
// Delete and Clear automatically preserve the old value of a key that is not captured yet.
//
// The cost is proportional to the changes since the last capture: clean segments are skipped.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "storage/checkpoint/checkpoint_store.h"
#include "storage/keyspace/keyspace.h"

namespace storage {

// Rows that own their bytes, for a worker to write. They are in stored order across slices.
class CaptureSlice {
 public:
  Status WriteTo(CheckpointWriter& writer) const;
  size_t bytes() const;
  size_t rows() const;

 private:
  friend class CaptureWalk;
  enum class Kind : uint8_t { kPut = 0, kDelete = 1, kDeleteDatabase = 2, kPutLarge = 3 };
  // A large value. The worker joins the pieces, so that the owner never copies all at once.
  using Pieces = std::vector<std::string>;

  // Append the row's value to the returned string, then call EndRow.
  std::string& BeginRow(Kind kind, int database, uint64_t hash, std::string_view key);
  void EndRow();
  void PutLarge(int database, uint64_t hash, std::string_view key, Pieces value);

  std::string rows_;   // See capture.cc for the encoding.
  size_t row_at_ = 0;  // The offset of the newest row.
  size_t count_ = 0;
  std::vector<Pieces> large_;  // The values of the kPutLarge rows.
  size_t large_bytes_ = 0;
};

class Capture {
 public:
  // The slice size for a keyspace that serves no commands meanwhile.
  static constexpr size_t kBulkBytes = 3 << 20;

  // A keyspace has at most one capture at a time. `everything` includes clean keys (Kind::kFull).
  static std::unique_ptr<Capture> Begin(Keyspace& keyspace, bool everything);
  // Without a call to Succeed the checkpoint counts as not ingested, and its keys are dirty again.
  virtual ~Capture() = default;

  // Captures about `bytes_max` more bytes. A large value takes several calls, and its row is in the
  // slice of the last.
  virtual CaptureSlice Next(size_t bytes_max) = 0;
  virtual bool done() const = 0;
  virtual void Succeed() = 0;  // Call once the checkpoint is the current one.
};

// Fills an empty keyspace from a checkpoint, a slice at a time: several rows a call. The keys are
// clean afterwards. Rows must come in stored order, each with its hash under the keyspace's seed.
class Loader {
 public:
  explicit Loader(Keyspace& keyspace);
  Status Add(const CheckpointRow& row);

 private:
  bool IsAfterLast(const CheckpointRow& row) const;

  Keyspace& keyspace_;
  int last_database_ = -1;
  uint64_t last_hash_ = 0;
  std::string last_key_;
};

}  // namespace storage
