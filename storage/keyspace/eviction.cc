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

// The greater, the sooner it is to go.
int64_t WorthOf(Order order, int64_t mark, const AccessClock& clock) {
  if (order == Order::kExpiry) return -mark;
  const auto access = static_cast<uint32_t>(mark);
  return order == Order::kIdle ? clock.IdleSeconds(access) : -int64_t{clock.Frequency(access)};
}

// Visits about `count` keys, of which there must be some, from a random place on: hashes are in no
// order that users could know.
void VisitSome(const Database& database, bool only_expiring, size_t count, uint64_t& random,
               Database::Visitor visit) {
  constexpr int kCursorBits = 53;
  uint64_t cursor = NextRandom(random) >> (64 - kCursorBits);
  size_t seen = 0;
  const auto counted = [&](const Item& item) {
    ++seen;
    visit(item);
  };
  // A scan ends at the end, or in a stretch without keys: there are some further on.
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
      // It is gone, or was used since it was seen: that spares it.
      if (item == nullptr || MarkOf(policy.order, *item) != taken_.mark) continue;
      return Victim{taken_.database, key};
    }
  }
  return std::nullopt;
}

// About `count` keys that lie together. Each key has the same chance to be the first of them, which
// counts where all are worth the same: those in sparse places would go again and again, however
// often they are asked for. So a group counts by how large it is.
void Evictor::Draw(const Database& database, bool only_expiring, size_t count, uint64_t& random) {
  constexpr size_t kBucketMax = 11;  // Hardly any has more keys.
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
  const int databases = keyspace.databases_in_use();
  for (int i = 0; i < databases; ++i) {
    next_database_ = (next_database_ + 1) % databases;
    const int index = next_database_;
    const Database& database = keyspace.database(index);
    if (SizeOf(database, only_expiring) == 0) continue;
    Draw(database, only_expiring, 1, random);
    taken_.key = drawn_.front()->key();
    return Victim{index, keyspace.Hash(taken_.key)};
  }
  return std::nullopt;
}

// False: there is no key that may go.
bool Evictor::Sample(const Keyspace& keyspace, const EvictionPolicy& policy, uint64_t& random) {
  bool any = false;
  for (int index = 0; index < keyspace.databases_in_use(); ++index) {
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
  const int64_t worth = WorthOf(order, mark, clock);
  const auto position = std::find_if(pool_.begin(), pool_.end(), [&](const Candidate& candidate) {
    return WorthOf(order, candidate.mark, clock) >= worth;
  });
  const bool full = pool_.size() == kPoolMax;
  if (full && position == pool_.begin()) return;
  const uint64_t hash = keyspace.Hash(item.key()).hash;
  const auto is_same = [&](const Candidate& candidate) {
    return candidate.hash == hash && candidate.database == database && candidate.key == item.key();
  };
  if (std::any_of(pool_.begin(), pool_.end(), is_same)) return;
  // The worst makes room; its string is used again.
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
