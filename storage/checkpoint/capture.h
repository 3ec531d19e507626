// Reads a checkpoint's rows from a keyspace without stopping it. The capture yields the state at
// the time of Begin, in slices on the owner's thread between commands. BeginChange, PutString,
// Delete and Clear automatically preserve the old value of a key that is not captured yet.
//
// The cost is proportional to the changes since the last capture: clean segments are skipped. The
// process does not fork. Only values that change before the capture reaches them are kept in their
// old version too.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>

#include "storage/checkpoint/checkpoint_store.h"
#include "storage/keyspace/keyspace.h"
#include "storage/keyspace/value_codec.h"

namespace storage {

class RowExpander;
class ValueBuilder;
class ValueFile;
struct TierPlan;

// A value that a checkpoint has put into a value file.
struct Relocation {
  int database;
  uint64_t hash;
  std::string key;
  Location from;  // Its file is 0 if the value came from memory.
  Location to;
  std::shared_ptr<ValueFile> file;
};

// Rows that own their bytes, for a worker to write. They are in stored order across slices.
class CaptureSlice {
 public:
  Status WriteTo(CheckpointWriter& writer) const;
  size_t bytes() const;
  size_t rows() const;  // Counts a large value with its last piece.

 private:
  friend class CaptureWalk;
  enum class Kind : uint8_t { kPut, kPutContinued, kDelete, kDeleteDatabase };

  // Append the row's value to the returned string, then call EndRow.
  std::string& BeginRow(Kind kind, int database, uint64_t hash, std::string_view key);
  void EndRow();
  // Instead of EndRow, for a piece at `offset` of its value. Returns the piece's size.
  size_t EndPiece(uint64_t offset, bool continues);

  std::string rows_;   // See capture.cc for the encoding.
  size_t row_at_ = 0;  // The offset of the newest row.
  size_t count_ = 0;
  uint64_t first_offset_ = 0;  // Only the first row can continue a value.
};

class Capture {
 public:
  // The slice size for a keyspace that serves no commands meanwhile.
  static constexpr size_t kBulkBytes = 3 << 20;

  // A keyspace has at most one capture at a time. `everything` includes clean keys (Kind::kFull).
  // With a plan, the rows are for a PlacingWriter with the same plan.
  static std::unique_ptr<Capture> Begin(Keyspace& keyspace, bool everything,
                                        const TierPlan* plan = nullptr);
  // Without a call to Succeed the checkpoint counts as not ingested, and its keys are dirty again.
  virtual ~Capture() = default;

  // Captures about `bytes_max` more bytes. A large value takes several calls, with a piece in each
  // slice.
  virtual CaptureSlice Next(size_t bytes_max) = 0;
  virtual bool done() const = 0;
  // Whether the next slice has more of the last row, or of its hash, and needs the same writer.
  virtual bool continues() const = 0;
  // The memory that only the capture keeps. Reading it takes time for each frozen value.
  virtual size_t preserved_bytes() const = 0;
  // Tells the items of their locations. The keyspace must have no undo log.
  virtual void Apply(std::span<const Relocation> relocations) = 0;
  // Call it once the checkpoint is the current one, and all relocations are applied.
  virtual void Succeed() = 0;
};

// Fills an empty keyspace from a checkpoint, a slice at a time: several rows a call. The keys are
// clean afterwards. Rows must come in stored order, each with its hash under the keyspace's seed.
// References become cold items, whose files the keyspace's ValueTier must have. Compressed values
// stay so if the keyspace has a compressor that would give them the same dictionary.
class Loader {
 public:
  explicit Loader(Keyspace& keyspace, std::span<const StoredDictionary> dictionaries = {});
  ~Loader();
  Status Add(const CheckpointRow& row);
  size_t unfinished_bytes() const;  // The memory of the value whose last piece is still to come.
  void DropUnfinished();

 private:
  Result<ItemPtr> DecodeCompressed(const CheckpointRow& row);
  Status AddPiece(const CheckpointRow& row);
  bool IsAfterLast(const CheckpointRow& row) const;

  Keyspace& keyspace_;
  const std::unique_ptr<RowExpander> expander_;
  std::unordered_map<uint64_t, std::weak_ptr<Dictionary>> adopted_;  // By StoredDictionary::id.
  int last_database_ = -1;
  uint64_t last_hash_ = 0;
  std::string last_key_;
  std::unique_ptr<ValueBuilder> builder_;  // Null between values.
  uint64_t next_offset_ = 0;
};

}  // namespace storage
