// Implements Capture. It walks each database in hash order and merges three sorted sources: the
// table's dirty items, the items preserved before a change, and the tombstones of keys deleted
// since the previous capture.
//
// The walk's position is a hash, so segments may split and merge meanwhile. All keys below it are
// captured. A key above it is preserved before it changes.
#pragma once

#include <compare>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "storage/checkpoint/capture.h"
#include "storage/checkpoint/preserved_rows.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace storage {

class CaptureWalk : public Capture, public CaptureSink {
 public:
  CaptureWalk(Keyspace& keyspace, bool everything, const TierPlan& plan);
  ~CaptureWalk() override;
  CaptureWalk(const CaptureWalk&) = delete;
  CaptureWalk& operator=(const CaptureWalk&) = delete;

  CaptureSlice Next(size_t bytes_max) override;
  bool done() const override { return done_ && queued_.empty(); }
  bool continues() const override { return !queued_.empty(); }
  size_t preserved_bytes() const override;
  void Apply(std::span<const Relocation> relocations) override;
  void Succeed() override;

  bool Awaits(int database, uint64_t hash, const Item& item) const override;
  void BeforeChange(int database, uint64_t hash, Item& item) override;
  void OnClear(int database, const std::shared_ptr<Table>& table) override;
  void OnClearUndone(const Table& table) override;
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
  // A row that the walk has passed, and that is not yet complete in a slice.
  struct Queued {
    int database;
    uint64_t hash;
    std::string key;
    PreservedRows::Value value;  // Empty for a deletion.
    uint64_t offset = 0;
  };

  // A database that was in use when the walk began, or the ledger.
  struct Part {
    int database;  // Its index then, which the rows carry.
    int now;       // Databases may be swapped during the walk.
    DatabaseChanges changes;
    std::shared_ptr<Table> cleared = {};  // Its table, if it was cleared before the walk had left.
    size_t cleared_bytes = 0;
  };

  void BeginEpoch();
  Part& part() { return parts_[part_]; }
  bool IsPassed(size_t part, uint64_t hash) const;
  bool TakesAll(const Part& part) const { return everything_ || part.changes.replaced; }
  bool SeesAll(const Part& part) const { return TakesAll(part) || adopts_ || !emptied_.empty(); }
  bool IsWanted(const Part& part, const Item& item) const;
  bool Places(const Part& part, const Item& item) const;
  bool EncodeIfCompressed(const Part& part, const Item& item, std::string& out) const;
  Table& CurrentTable();
  static void Prefetch(const Table& table, const Table::SegmentRange& segment);
  void Collect(const Table& table, const Table::BucketRange& range);
  bool Advance(CaptureSlice& slice, uint64_t next_hash, size_t rows_bytes_max);
  void EmitItem(CaptureSlice& slice, const Wanted& wanted);
  void EmitEncoded(CaptureSlice& slice, const RowKey& row, std::string_view value);
  void Queue(const RowKey& row, PreservedRows::Value value);
  bool EmitQueued(CaptureSlice& slice, size_t bytes_max);
  void EmitPreserved(CaptureSlice& slice);
  void EnterDatabase(CaptureSlice& slice);
  void LeaveDatabase();

  Keyspace& keyspace_;
  KeyspaceState& state_;
  const bool everything_;
  const bool places_;  // These six are from the TierPlan.
  const bool adopts_;
  const bool places_small_;
  const bool places_bulky_;
  const std::set<uint32_t> emptied_;
  const StoredDictionaries dictionaries_;
  std::map<const std::string*, uint64_t> dictionary_ids_;  // By Dictionary::content.
  std::vector<Part> parts_;                                // In stored order.
  std::map<int, size_t> part_of_;                          // By Part::now.

  // The walk resumes at `position_` of `part_`.
  size_t part_ = 0;
  uint64_t position_ = 0;
  bool entering_ = true;  // No row of `part_` is captured yet.
  bool done_ = false;
  bool succeeded_ = false;
  std::optional<TombstoneReader> tombstone_;  // Reads the tombstones of `part_`.
  std::vector<Wanted> wanted_;                // Reused for each bucket.
  PreservedRows preserved_;                   // Its databases are stored numbers.
  std::deque<Queued> queued_;                 // A frozen value, and the later rows with its hash.
};

}  // namespace storage
