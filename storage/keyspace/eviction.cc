#include "storage/keyspace/eviction.h"

#include <algorithm>
#include <utility>

namespace storage {
namespace {

using Order = EvictionPolicy::Order;

uint64_t NextRandom(uint64_t& state) {
  state = state * 6364136223846793005u + 1442695040888963407u;
  return state ^ state >> 32;
}

int64_t MarkOf(Order order, const Item& item) {
  return order == Order::kExpiry ? item.expire_at_ms() : int64_t{item.access()};
}

// Keys with a greater result are evicted first.
int64_t EvictionScore(Order order, int64_t mark, const AccessClock& clock) {
  if (order == Order::kExpiry) return -mark;
  const auto access = static_cast<uint32_t>(mark);
  return order == Order::kIdle ? clock.IdleSeconds(access) : -int64_t{clock.Frequency(access)};
}

// Visits about `count` keys from a random cursor. There must be at least one key. Hash order is
// unrelated to any order that users see.
void VisitSome(const Database& database, bool only_expiring, size_t count, uint64_t& random,
               Database::Visitor visit) {
  constexpr int kCursorBits = 53;
  uint64_t cursor = NextRandom(random) >> (64 - kCursorBits);
  size_t seen = 0;
  const auto counted = [&](const Item& item) {
    ++seen;
    visit(item);
  };
  // A scan may stop at the end of the table or in an empty range, so retry until it finds a key.
  while (seen == 0) {
    cursor = only_expiring ? database.ScanExpiring(cursor, count, counted)
                           : database.Scan(cursor, count, counted);
  }
}

size_t SizeOf(const Database& database, bool only_expiring) {
  return only_expiring ? database.expiring_size() : database.size();
}

}  // namespace

std::optional<Evictor::Victim> Evictor::Next(const Keyspace& keyspace, const EvictionPolicy& policy,
                                             uint64_t& random) {
  if (policy.order == Order::kNone) return std::nullopt;
  if (policy.order == Order::kRandom) return NextAtRandom(keyspace, policy.only_expiring, random);
  while (Sample(keyspace, policy, random)) {
    while (!pool_.empty()) {
      taken_ = std::move(pool_.back());
      pool_.pop_back();
      const HashedKey key{.key = taken_.key, .hash = taken_.hash};
      const Item* item = keyspace.database(taken_.database).Find(key);
      // Skip a key that was deleted or accessed since it was sampled.
      if (item == nullptr || MarkOf(policy.order, *item) != taken_.mark) continue;
      return Victim{taken_.database, key};
    }
  }
  return std::nullopt;
}

// Samples about `count` adjacent keys. Each key must be equally likely to come first. Otherwise
// ties would repeatedly evict the keys in sparse buckets, however popular they are. A group is
// therefore weighted by its size.
void Evictor::Draw(const Database& database, bool only_expiring, size_t count, uint64_t& random) {
  constexpr size_t kBucketMax = 11;  // Few buckets have more keys.
  do {
    drawn_.clear();
    VisitSome(database, only_expiring, count, random,
              [this](const Item& item) { drawn_.push_back(&item); });
  } while (drawn_.size() < SizeOf(database, only_expiring) &&
           NextRandom(random) % (count + kBucketMax) >= drawn_.size());
  const auto first = static_cast<ptrdiff_t>(NextRandom(random) % drawn_.size());
  std::rotate(drawn_.begin(), drawn_.begin() + first, drawn_.end());
}

std::optional<Evictor::Victim> Evictor::NextAtRandom(const Keyspace& keyspace, bool only_expiring,
                                                     uint64_t& random) {
  const std::span<const int> databases = keyspace.databases_in_use();
  for (size_t i = 0; i < databases.size(); ++i) {
    next_database_ = (next_database_ + 1) % databases.size();
    const int index = databases[next_database_];
    const Database& database = keyspace.database(index);
    if (SizeOf(database, only_expiring) == 0) continue;
    Draw(database, only_expiring, 1, random);
    taken_.key = drawn_.front()->key();
    return Victim{index, keyspace.Hash(taken_.key)};
  }
  return std::nullopt;
}

// Returns false if no key can be evicted.
bool Evictor::Sample(const Keyspace& keyspace, const EvictionPolicy& policy, uint64_t& random) {
  bool any = false;
  for (const int index : keyspace.databases_in_use()) {
    const Database& database = keyspace.database(index);
    if (SizeOf(database, policy.only_expiring) == 0) continue;
    any = true;
    Draw(database, policy.only_expiring, policy.samples, random);
    for (const Item* item : drawn_) Offer(keyspace, policy.order, index, *item);
  }
  return any;
}

void Evictor::Offer(const Keyspace& keyspace, Order order, int database, const Item& item) {
  const AccessClock& clock = *keyspace.access_clock();
  const int64_t mark = MarkOf(order, item);
  const int64_t worth = EvictionScore(order, mark, clock);
  const auto position = std::find_if(pool_.begin(), pool_.end(), [&](const Candidate& candidate) {
    return EvictionScore(order, candidate.mark, clock) >= worth;
  });
  const bool full = pool_.size() == kPoolMax;
  if (full && position == pool_.begin()) return;
  const uint64_t hash = keyspace.Hash(item.key()).hash;
  const auto is_same = [&](const Candidate& candidate) {
    return candidate.hash == hash && candidate.database == database && candidate.key == item.key();
  };
  if (std::any_of(pool_.begin(), pool_.end(), is_same)) return;
  // Drop the worst candidate and reuse its string.
  Candidate fresh;
  auto to = position;
  if (full) {
    fresh = std::move(pool_.front());
    std::move(pool_.begin() + 1, position, pool_.begin());
    to = position - 1;
  } else {
    to = pool_.insert(position, Candidate());
  }
  fresh.key.assign(item.key());
  fresh.hash = hash;
  fresh.database = database;
  fresh.mark = mark;
  *to = std::move(fresh);
}

}  // namespace storage
