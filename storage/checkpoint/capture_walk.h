// Implements Capture. It walks each database in hash order and merges three sorted sources: the
// table's dirty items, the items preserved before a change, and the tombstones of keys deleted
// since the previous capture.
//
// The walk's position is a hash, so segments may split and merge meanwhile. All keys below it are
// captured. A key above it is preserved before it changes.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/checkpoint/capture.h"
#include "storage/checkpoint/preserved_rows.h"

namespace storage {

class CaptureWalk : public Capture, public CaptureSink {
 public:
  CaptureWalk(Keyspace& keyspace, bool everything);
  ~CaptureWalk() override;
  CaptureWalk(const CaptureWalk&) = delete;
  CaptureWalk& operator=(const CaptureWalk&) = delete;

  CaptureSlice Next(size_t bytes_max) override;
  bool done() const override { return done_; }
  uint64_t keys_at_begin() const override { return keys_at_begin_; }
  void Succeed() override;

  void BeforeChange(int database, uint64_t hash, Item& item) override;
  void BeforeClear(int database, Table& table) override;
  void BeforeSwap(int database, int other) override;

 private:
  // An item of the current bucket that must be captured.
  struct Wanted {
    uint64_t hash;
    std::string_view key;
    Table::SlotRef ref;
  };
  // The order of rows within a database.
  struct RowKey {
    uint64_t hash = 0;
    std::string_view key;
    auto operator<=>(const RowKey&) const = default;
  };
  // The large item at the walk's position, while it is encoded over several slices.
  struct Unfinished {
    const Item* item = nullptr;
    uint64_t cursor = 0;
    CaptureSlice::Pieces pieces = {};

    // Encodes about `bytes_max` more bytes. Returns true once the value is complete.
    bool Continue(size_t bytes_max);
  };

  void BeginEpoch();
  bool IsPassed(int database, uint64_t hash) const;
  bool TakesAll(int database) const {
    return everything_ || replaced_[static_cast<size_t>(database)];
  }
  bool IsWanted(int database, const Item& item) const;
  Table& CurrentTable();
  static void Prefetch(const Table& table, const Table::SegmentRange& segment);
  void Collect(const Table& table, const Table::BucketRange& range);
  bool Advance(CaptureSlice& slice, uint64_t next_hash, size_t rows_bytes_max);
  bool EmitItem(CaptureSlice& slice, const Wanted& wanted, size_t bytes_max);
  void EmitPreserved(CaptureSlice& slice);
  void EnterDatabase(CaptureSlice& slice);
  void LeaveDatabase();

  Keyspace& keyspace_;
  KeyspaceState& state_;
  const int databases_;  // Higher databases were unused when the walk began.
  const bool everything_;
  const uint64_t keys_at_begin_;
  std::array<Tombstones, kStoredDatabases> tombstones_;
  std::array<bool, kStoredDatabases> database_deleted_ = {};
  std::array<bool, kStoredDatabases> replaced_ = {};  // All keys there are dirty.

  // Databases may be swapped during the walk. This array maps each original index to the current
  // one. All other members use the original indexes.
  std::array<int, kStoredDatabases> current_index_;
  int OriginalIndex(int database_now) const;

  // The walk resumes at `position_` of `database_`.
  int database_ = 0;
  uint64_t position_ = 0;
  bool entering_ = true;  // No row of `database_` is captured yet.
  bool done_ = false;
  bool succeeded_ = false;
  std::optional<TombstoneReader> tombstone_;  // Reads the tombstones of `database_`.
  std::vector<Wanted> wanted_;                // Reused for each bucket.
  PreservedRows preserved_;
  Unfinished unfinished_;

  // The tables of databases that were cleared before the walk had captured them.
  size_t cleared_bytes_ = 0;
  std::array<std::unique_ptr<Table>, kStoredDatabases> cleared_;
};

}  // namespace storage
