#include "storage/keyspace/digest_walk.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <utility>

namespace storage {
namespace {

// Reading a database before it is cleared blocks the thread. Above this size the walk is aborted.
constexpr size_t kKeysReadBeforeClear = 4096;
// The walk speeds up once this many keys ahead of it have changed, to bound its memory.
constexpr size_t kKnownKeysMax = size_t{1} << 17;
constexpr size_t kHurryKeys = 16;

// The fixed cost of a key: a cache miss or two, and its hashes.
constexpr size_t kKeyCost = 64;
constexpr size_t kElementCost = 32;
constexpr size_t kKeysAtOnce = 16;
constexpr size_t kFrozenSliceBytes = 16 << 10;
constexpr size_t kFreezeCost = 4 << 10;  // Freezing is of no use for a cheaper value.
// Above this number, changes help to read the frozen values, which may keep deleted ones alive.
constexpr size_t kFrozenValuesMax = 4;
// Of cold values. The walk pauses at the first, and only changes can take it to the second.
constexpr size_t kReadAheadBytes = 256 << 10;
constexpr size_t kColdBytesMax = 16 << 20;

// A value in blocks is freed as soon as it has been read.
size_t HeldBytes(const ItemHead& cold) {
  return cold.location().has_blocks ? kReadAheadBytes : cold.full_bytes();
}

size_t CostOf(const ItemHead& item) {
  if (item.type() == Type::kString) return kKeyCost + item.value_size();
  return kKeyCost + std::max(item.value_size() * kElementCost, item.memory_bytes());
}

}  // namespace

DigestWalk::DigestWalk(const Keyspace& keyspace, size_t ranges, RangeOf range_of,
                       base::BudgetRef memory)
    : keyspace_(keyspace),
      databases_(keyspace.databases_in_use().begin(), keyspace.databases_in_use().end()),
      range_of_(std::move(range_of)),
      digests_(ranges),
      budget_(memory),
      memory_(memory, base::MemoryUse::kUpkeep) {
  // The ledger has few keys, and its changes are not reported.
  size_t cost = 0;
  keyspace.database(kLedgerDatabase).Scan(0, SIZE_MAX, [&](const ItemHead& item) {
    Add(kLedgerDatabase, item, cost);
  });
}

DigestWalk::KeyId DigestWalk::IdOf(int database, std::string_view key) {
  const XXH128_hash_t hash =
      XXH3_128bits_withSeed(key.data(), key.size(), static_cast<uint64_t>(database));
  return {.low = hash.low64, .high = hash.high64};
}

bool DigestWalk::IsPassed(int database, uint64_t hash) const {
  if (database != database_) return database < database_;
  return hash < Database::HashAt(cursor_);
}

void DigestWalk::Add(int database, const ItemHead& item, size_t& cost) {
  if (item.is_cold()) {
    cold_bytes_ += HeldBytes(item);
    cost += kKeyCost;
    if (lost_ || cold_bytes_ > kColdBytesMax) return Abandon();
    Cold cold{database, ItemPtr(ItemFactory::CloneCold(item)), nullptr, nullptr};
    if (item.location().has_blocks) {
      cold.digest = std::make_shared<KeyspaceDigest>();
      cold.handle = keyspace_.tier().FetchInto(
          item,
          [database, digest = cold.digest](const Item& copy) { *digest = Digest(database, copy); });
    } else {
      cold.handle = keyspace_.tier().Fetch(item, Urgency::kScan);
    }
    return cold_.push_back(std::move(cold));
  }
  const size_t range = range_of_(item.key());
  if (item.is_compressed()) {
    cost += kKeyCost + item.full_bytes();
    return digests_[range].Add(Digest(database, *keyspace_.tier().Read(item, kGrantedLoad)->item));
  }
  const size_t own_cost = CostOf(item);
  if (own_cost > kFreezeCost && cost + own_cost >= kLargeValueBytes) {
    frozen_.push_back({range, FrozenDigest::Freeze(keyspace_, database, item.loaded())});
    wanted_bytes_ = std::max(wanted_bytes_, RecordMemoryOf(item.loaded()).to_read);
    return;
  }
  digests_[range].Add(Digest(database, item.loaded()));
  cost += own_cost;
}

// Returns the cost.
size_t DigestWalk::ReadFrozen() {
  if (awaits_memory()) {
    const base::Grant grant = memory_.GrowOrWait(wanted_bytes_ - memory_.bytes());
    // The changed keys must not collect without a bound.
    if (grant == base::Grant::kNever || (awaits_memory() && known_.size() > 2 * kKnownKeysMax))
      Abandon();
    if (grant != base::Grant::kYes) return kLargeValueBytes;
  }
  if (const std::optional<KeyspaceDigest> digest = frozen_.back().digest->Step(kFrozenSliceBytes)) {
    digests_[frozen_.back().range].Add(*digest);
    frozen_.pop_back();
    if (frozen_.empty()) memory_.ShrinkTo(wanted_bytes_ = 0);
  }
  return kFrozenSliceBytes /
         4;  // It goes faster than other keys, because changes cost memory meanwhile.
}

// Returns the cost, which is 0 if the next value has not arrived.
size_t DigestWalk::ReadCold() {
  if (cold_.empty() || !cold_.front().handle->has_arrived) return 0;
  const Cold cold = std::move(cold_.front());
  cold_.pop_front();
  cold_bytes_ -= HeldBytes(*cold.item);
  if (cold.digest && cold.handle->value) {
    digests_[range_of_(cold.item->key())].Add(*cold.digest);
    return kLargeValueBytes;
  }
  const Result<ReadItem> copy =
      keyspace_.tier().Read(*cold.item, *cold.handle, {budget_, base::MemoryUse::kReplica});
  if (!copy) {
    Abandon();
    return kKeyCost;
  }
  digests_[range_of_(cold.item->key())].Add(Digest(cold.database, *copy->item));
  return kKeyCost + cold.item->full_bytes() / 8;  // Data on disk is large, and must take no days.
}

void DigestWalk::BeforeChange(int database, const HashedKey& key) {
  if (done() || lost_) return;
  if (!IsPassed(database, key.hash) && !cleared_[static_cast<size_t>(database)] &&
      known_.insert(IdOf(database, key.key)).second) {
    size_t cost = 0;
    const size_t frozen_max = std::max(frozen_.size(), kFrozenValuesMax);
    if (const ItemHead* item = keyspace_.database(database).Find(key)) Add(database, *item, cost);
    while (frozen_.size() > frozen_max && cost < kLargeValueBytes / 2) cost += ReadFrozen();
    for (int i = 0; i < 2 && cold_bytes_ > 2 * kReadAheadBytes; ++i) ReadCold();
  }
  if (known_.size() > kKnownKeysMax) ReadSome(kHurryKeys);
}

void DigestWalk::BeforeClear(int database) {
  if (done() || lost_ || database < database_) return;
  const auto at = static_cast<size_t>(database);
  if (cleared_[at]) return;
  cleared_[at] = true;
  if (keyspace_.database(database).size() > kKeysReadBeforeClear) return Abandon();
  size_t cost = 0;
  keyspace_.database(database).Scan(0, SIZE_MAX, [&](const ItemHead& item) {
    const HashedKey key = keyspace_.Hash(item.key());
    if (!IsPassed(database, key.hash) && !known_.contains(IdOf(database, key.key))) {
      Add(database, item, cost);
    }
  });
}

void DigestWalk::Abandon() {
  lost_ = true;
  known_.clear();
  frozen_.clear();
  cold_.clear();
  memory_.ShrinkTo(wanted_bytes_ = 0);
}

void DigestWalk::Step(size_t cost_max) {
  for (size_t cost = 0; !done() && !lost_ && cost < cost_max;) cost += ReadSome(kKeysAtOnce);
}

// Advances by about `keys` keys and returns the cost.
size_t DigestWalk::ReadSome(size_t keys) {
  if (!frozen_.empty()) return ReadFrozen();
  if (const size_t cost = ReadCold(); cost != 0 || done()) return cost;
  if (database_ == kDatabases || cold_bytes_ > kReadAheadBytes) {
    if (known_.size() > 2 * kKnownKeysMax) Abandon();
    return kLargeValueBytes;
  }
  size_t cost = kKeyCost;  // Empty buckets cost time too.
  if (!cleared_[static_cast<size_t>(database_)]) {
    const int database = database_;
    cursor_ = keyspace_.database(database).Scan(cursor_, keys, [&](const ItemHead& item) {
      // After segments have merged, a bucket may begin before the cursor.
      if (IsPassed(database, keyspace_.Hash(item.key()).hash)) return;
      if (!known_.empty() && known_.contains(IdOf(database, item.key()))) return;
      Add(database, item, cost);
    });
  } else {
    cursor_ = 0;
  }
  if (cursor_ != 0) return cost;
  const auto next = std::ranges::upper_bound(databases_, database_);
  database_ = next != databases_.end() ? *next : kDatabases;
  if (database_ == kDatabases) known_ = {};
  return cost;
}

}  // namespace storage
