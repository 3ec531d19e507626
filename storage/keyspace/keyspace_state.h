// The state shared by the databases of one keyspace: memory counts, the observer, and the changes
// for the next checkpoint.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "storage/keyspace/access_recorder.h"
#include "storage/keyspace/database_numbers.h"
#include "storage/keyspace/item.h"
#include "storage/keyspace/long_records.h"
#include "storage/keyspace/table.h"
#include "storage/keyspace/tombstones.h"

namespace storage {

class Compressor;
struct DeleteCompressor {
  void operator()(Compressor* compressor) const;
};
class UndoLog;
class ValuePins;
struct DeleteValuePins {
  void operator()(ValuePins* pins) const;
};

// A key with its hash under the keyspace's seed, computed once per command.
struct HashedKey {
  std::string_view key;
  uint64_t hash = 0;
};

// Is notified before every change to a key. It must not call back into the keyspace.
class ChangeObserver {
 public:
  virtual ~ChangeObserver() = default;
  virtual void OnChange(int database, const HashedKey& key) = 0;
  virtual void OnClear(int database) = 0;
};

// The running capture, as the databases see it.
class CaptureSink {
 public:
  virtual ~CaptureSink() = default;
  virtual bool Awaits(int database, uint64_t hash, const Item& item) const = 0;  // To read it.
  // The item is about to be changed or deleted, for the first time since the capture began.
  virtual void BeforeChange(int database, uint64_t hash, Item& item) = 0;
  // The database was cleared, and `table` has its items. The sink shares the table if it still has
  // to capture it.
  virtual void OnClear(int database, const std::shared_ptr<Table>& table) = 0;
  // The items are about to return to their database.
  virtual void OnClearUndone(const Table& table) = 0;
  // The two databases are about to take each other's tables.
  virtual void BeforeSwap(int database, int other) = 0;
};

// Deleted data that is not freed yet. Freeing is slow and may run on any thread.
class Garbage {
 public:
  Garbage() = default;
  ~Garbage();
  Garbage(const Garbage&) = delete;
  Garbage& operator=(const Garbage&) = delete;

  void AddTable(Table& table);  // Takes the items too, and leaves `table` empty.
  void AddItem(Item* item);
  void Add(std::shared_ptr<void> object) { objects_.push_back(std::move(object)); }

 private:
  size_t bytes_ = 0;  // The memory counter of tables_.
  std::vector<std::unique_ptr<Table>> tables_;
  std::vector<Item*> items_;
  bool has_string_ = false;
  std::vector<std::shared_ptr<void>> objects_;
};

// What has happened to a database since the last capture began, besides its dirty items.
struct DatabaseChanges {
  static DatabaseChanges Rewritten() { return {.deleted = true, .replaced = true}; }

  Tombstones tombstones = {};
  bool deleted = false;   // It was cleared. The tombstones are newer than that.
  bool replaced = false;  // All keys count as dirty, whatever their epoch.
};

// Sums over the values that may leave memory, or be compressed.
struct TierTally {
  size_t movable_bytes = 0;  // What they take in memory.
  size_t placed_bytes = 0;   // The part of that which can be dropped at once.
  size_t cold_bytes = 0;     // About what the cold ones would take.
  size_t cold_keys = 0;
  size_t record_bytes = 0;  // What they take in value files.
  size_t bulky_bytes = 0;   // A part of unplaced_bytes; see IsBulky.
  size_t keys_in_blocks = 0;
  size_t unreadable_keys = 0;  // See ItemHead::lacks_value.
  size_t compressed_keys = 0;
  size_t compressed_bytes = 0;
  size_t saved_bytes = 0;             // What they would take more as plain values.
  size_t fixed_compressed_bytes = 0;  // The parts of these two for values that are not movable.
  size_t fixed_saved_bytes = 0;
  size_t queued_bytes = 0;  // Plain values that wait in the Compressor.

  // For a replica or a restart that finds a worse dictionary.
  size_t dictionary_margin_bytes() const { return compressed_bytes / 16; }
  size_t unplaced_bytes() const { return movable_bytes - placed_bytes; }
  void Add(const TierTally& other) { Combine(other, std::plus()); }
  void Subtract(const TierTally& other) { Combine(other, std::minus()); }
  void Combine(const TierTally& other, auto by) {
    for (size_t TierTally::*const sum :
         {&TierTally::movable_bytes, &TierTally::placed_bytes, &TierTally::cold_bytes,
          &TierTally::cold_keys, &TierTally::record_bytes, &TierTally::bulky_bytes,
          &TierTally::keys_in_blocks, &TierTally::unreadable_keys, &TierTally::compressed_keys,
          &TierTally::compressed_bytes, &TierTally::saved_bytes, &TierTally::fixed_compressed_bytes,
          &TierTally::fixed_saved_bytes, &TierTally::queued_bytes})
      this->*sum = by(this->*sum, other.*sum);
  }
};

struct DatabasePlaces {
  TierTally tally;
  std::map<uint32_t, uint64_t> record_bytes;  // By file.
  std::set<std::string> unreadable_keys;
};

struct KeyspaceState {
  explicit KeyspaceState(uint64_t seed) : hash_seed(seed) {}

  const uint64_t hash_seed;
  size_t item_bytes = 0;
  size_t table_bytes = 0;
  size_t cleared_table_bytes = 0;  // Of tables that have left their database.
  TierTally tally;
  std::vector<int> databases_in_use = {0};
  ChangeObserver* observer = nullptr;
  UndoLog* undo = nullptr;
  std::unique_ptr<Garbage> garbage;
  std::unique_ptr<ValuePins, DeleteValuePins> pins;          // Null unless a value is frozen.
  std::unique_ptr<Compressor, DeleteCompressor> compressor;  // Null without compression.
  AccessRecorder access;
  LongRecords long_records;

  // Each capture begins a new epoch, and an item carries the epoch of its last change. An item of
  // an earlier epoch is dirty until the capture reads it and sets 0 (clean). This distinguishes
  // keys changed during the capture from keys that were dirty before it.
  uint8_t epoch = 1;
  uint64_t changes = 0;
  CaptureSink* capture = nullptr;
  bool checkpoint_lost = false;  // The last capture failed: every key counts as dirty.

  Garbage& garbage_bin() {
    if (!garbage) garbage = std::make_unique<Garbage>();
    return *garbage;
  }
  // Drops a share of a cleared table. With the last share, its items become garbage.
  void Release(std::shared_ptr<Table>& table);
};

}  // namespace storage
