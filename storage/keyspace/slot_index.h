// Finds the keys of a cluster slot in a database.
//
// A permanent index would slow every write. This one is a by-product of the first scan for any
// slot, and is dropped when it is no longer used. It holds 32 bits of each key's hash, which locate
// the bucket. Deleted keys stay in it, so only new keys need to be reported.
#pragma once

#include <cstdint>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "storage/keyspace/keyspace.h"

namespace storage {

class SlotIndex {
 public:
  using SlotOf = uint16_t (*)(std::string_view key);
  static constexpr size_t kStepKeys = 512;

  struct Query {
    SlotOf slot_of;  // Always the same.
    uint16_t slot;
    base::FunctionRef<bool(size_t bytes)> may_allocate;  // If not, the scan builds no index.
  };

  // Reads about kStepKeys keys from `cursor` (0: the start), and visits those of the slot. Returns
  // the next cursor, or 0 at the end. A key that exists throughout is visited exactly once.
  static uint32_t Scan(Database& database, const Query& query, uint32_t cursor,
                       Database::Visitor visit);
  static void OnAdded(Database& database, const HashedKey& key);  // It must have an index.
  static void OnSecond(Keyspace& keyspace);

 private:
  static constexpr uint64_t kEnd = uint64_t{1} << 32;
  // An insertion into a longer list would be slow. Few slots can be so large, and they are scanned.
  static constexpr size_t kSlotKeysMax = 64 << 10;

  explicit SlotIndex(SlotOf slot_of) : slot_of_(slot_of) {}

  void Add(uint16_t slot, uint32_t prefix);
  uint32_t LookUp(const Table& table, uint16_t slot, uint32_t cursor, Database::Visitor visit);

  const SlotOf slot_of_;
  std::unordered_map<uint16_t, std::vector<uint32_t>> prefixes_;  // Sorted.
  uint64_t end_ = 0;  // The keys with a lower prefix are indexed.
  size_t entries_ = 0;
  int idle_seconds_ = 0;
};

}  // namespace storage
