#include "storage/keyspace/eviction.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

#include "storage/keyspace/tiering/value_reference.h"

namespace storage {
namespace {

using Order = EvictionPolicy::Order;

// After this many samples with only spared keys, one of those is evicted.
constexpr int kSparedSamplesMax = 16;
// Under LHD a candidate keeps the worth that it had when it was sampled. In a keyspace this small,
// it would stay in the pool for much of its life.
constexpr size_t kSmallKeyspaceKeys = 32;
constexpr size_t kSampledDatabasesMax = 4;  // For one eviction.

// Redis's EVPOOL_SIZE. Moving candidates is costly, and LHD gains nothing from as many.
size_t PoolSizeOf(const Keyspace& keyspace) {
  return keyspace.access_clock()->kind == AccessClock::Kind::kDensity ? 4 : 16;
}

// Every other key of a sample is enough to learn from.
void Observe(std::span<const ItemHead* const> sample, float key_ticks, HitDensity& density) {
  if (key_ticks == 0) return;
  const size_t count = (sample.size() + 1) / 2;
  for (size_t i = 0; i < count; ++i)
    density.OnSampled({sample[2 * i]->access()}, key_ticks / static_cast<float>(count));
}

size_t FreedBytes(const ItemHead& item, Scarcity scarcity) {
  const bool frees_only_key = (scarcity == Scarcity::kKeyMemory && IsMovable(item)) ||
                              (scarcity == Scarcity::kUnplaced && item.is_placed());
  return frees_only_key ? item.memory_bytes() - item.value_bytes() : item.stored_bytes();
}

// Such keys go last. LHD weighs a small gain by itself, but the other orders ignore sizes.
bool IsSpared(const ItemHead& item, const EvictionPolicy& policy, int64_t now_ms) {
  if (item.has_note() && item.is_leased(now_ms)) return true;
  if (policy.scarcity == Scarcity::kDisk) return !IsMovable(item);
  return policy.scarcity == Scarcity::kUnplaced && policy.order != Order::kDensity &&
         item.is_placed();
}

using Rated = std::pair<const ItemHead*, float>;

std::array<Rated, 2> LowestTwo(std::span<const ItemHead* const> sample, const HitDensity& density,
                               Scarcity scarcity) {
  constexpr size_t kTableBytes = 16;
  Rated first = {nullptr, HUGE_VALF};
  Rated second = first;
  for (const ItemHead* item : sample) {
    const float worth = density.Worth({item->access()}, FreedBytes(*item, scarcity) + kTableBytes);
    if (worth >= second.second) continue;
    second = {item, worth};
    if (worth < first.second) std::swap(first, second);
  }
  return {first, second};
}

uint64_t NextRandom(uint64_t& state) {
  state = state * 6364136223846793005u + 1442695040888963407u;
  return state ^ state >> 32;
}

int64_t MarkOf(Order order, const ItemHead& item) {
  return order == Order::kExpiry ? item.expire_at_ms() : int64_t{item.access()};
}

bool IsUseless(const ItemHead& item, int64_t now_ms) {
  return item.expires() && item.discard_at_ms() <= now_ms;
}

// Visits about `count` keys from a random cursor. There must be at least one key. Hash order is
// unrelated to any order that users see.
void VisitSome(const Database& database, bool only_expiring, size_t count, uint64_t& random,
               Database::Visitor visit) {
  constexpr int kCursorBits = 53;
  uint64_t cursor = NextRandom(random) >> (64 - kCursorBits);
  size_t seen = 0;
  const auto counted = [&](const ItemHead& item) {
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

// Visits each database that has keys, with their number. Among many, it draws a few by their sizes,
// which then stand for equal shares of all keys. Returns false if there is no key.
bool VisitDatabases(const Keyspace& keyspace, bool only_expiring, uint64_t& random,
                    base::FunctionRef<void(int index, size_t keys)> visit) {
  const std::span<const int> databases = keyspace.databases_in_use();
  size_t total = 0;
  for (const int index : databases) total += SizeOf(keyspace.database(index), only_expiring);
  const size_t share = databases.size() > kSampledDatabasesMax ? total / kSampledDatabasesMax : 0;
  size_t next = share == 0 ? 0 : NextRandom(random) % share;
  size_t passed = 0;
  for (const int index : databases) {
    const size_t keys = SizeOf(keyspace.database(index), only_expiring);
    size_t represented = share == 0 ? keys : 0;
    for (passed += keys; share != 0 && next < passed; next += share) represented += share;
    if (represented != 0) visit(index, represented);
  }
  return total != 0;
}

// Divides a sorted sample into layers. The coldest are thin, because eviction works on them.
MemoryLayers LayersOf(std::span<const MemoryLayer> sample, uint64_t bytes) {
  constexpr size_t kEndSixteenths[] = {1, 4, 8, 16};
  MemoryLayers layers;
  size_t next = 0;
  for (size_t i = 0; i < layers.size(); ++i) {
    const size_t end = (sample.size() * kEndSixteenths[i] + 15) / 16;
    for (; next < end; ++next) layers[i].bytes += sample[next].bytes;
    // The last layer has what the sample has missed, such as one large value.
    layers[i].bytes = i + 1 == layers.size() ? bytes : std::min(layers[i].bytes, bytes);
    layers[i].warmth = sample[end - 1].warmth;
    bytes -= layers[i].bytes;
  }
  return layers;
}

}  // namespace

// Orders keys: the one with the lowest worth goes first.
class Evictor::Scale {
 public:
  Scale(const Keyspace& keyspace, Order order)
      : clock_(*keyspace.access_clock()), density_(keyspace.access().density()), order_(order) {}

  // These two are for all orders but kDensity.
  double WorthOfMark(int64_t mark) const {
    const auto access = static_cast<uint32_t>(mark);
    if (order_ == Order::kIdle) return -static_cast<double>(clock_.IdleSeconds(access));
    if (order_ == Order::kFrequency) return clock_.Frequency(access);
    return order_ == Order::kExpiry ? static_cast<double>(mark) : 0;
  }
  double WorthOf(const ItemHead& item) const { return WorthOfMark(MarkOf(order_, item)); }
  // Unlike the worth, it does not depend on the thread that computes it.
  int64_t WarmthOf(const ItemHead& item) const {
    if (IsUseless(item, clock_.wall_ms())) return INT64_MIN;
    if (order_ == Order::kExpiry) return item.expire_at_ms();
    if (order_ == Order::kIdle) return clock_.wall_ms() / 1000 - clock_.IdleSeconds(item.access());
    if (order_ != Order::kDensity) return static_cast<int64_t>(WorthOf(item));
    // What threads have learned does not compare: one that has evicted nothing knows nothing, and
    // would never look cold enough to begin. This is the order that all of them start from.
    const UseMark mark{item.access()};
    const uint32_t age = mark.AgeAt(density_->now());
    if (age < HitDensity::kTurnoverTicks / 64) return INT64_MAX;
    const double seconds = (age + HitDensity::kTurnoverTicks / 16.0) / density_->ticks_per_second();
    const auto bytes = static_cast<double>(item.stored_bytes());
    return std::lround(8 * std::log2((mark.uses() + 1) / (seconds * bytes)));
  }

 private:
  const AccessClock& clock_;
  const HitDensity* density_;
  const Order order_;
};

double Evictor::WorthOf(const Keyspace& keyspace, Order order, const ItemHead& item) {
  if (keyspace.access_clock() == nullptr || order == Order::kRandom) return 0;
  const HitDensity* density = keyspace.access().density();
  if (order == Order::kDensity && density != nullptr)
    return density->Worth({item.access()}, item.memory_bytes());
  return Scale(keyspace, order == Order::kFrequency ? order : Order::kIdle).WorthOf(item);
}

std::optional<Evictor::Victim> Evictor::Next(Keyspace& keyspace, const EvictionPolicy& policy,
                                             uint64_t& random) {
  if (const std::optional<Victim> victim = NextExpired(keyspace)) return victim;
  if (policy.order == Order::kNone) return std::nullopt;
  if (policy.order == Order::kRandom) return NextAtRandom(keyspace, policy.only_expiring, random);
  const int64_t now_ms = keyspace.access_clock()->wall_ms();
  if (scarcity_ != policy.scarcity) pool_.clear();
  scarcity_ = policy.scarcity;
  for (int round = 0; Sample(keyspace, policy, round < kSparedSamplesMax, random); ++round) {
    while (!pool_.empty()) {
      taken_ = std::move(pool_.back());
      pool_.pop_back();
      const HashedKey key{.key = taken_.key, .hash = taken_.hash};
      const ItemHead* item = keyspace.database(taken_.database).Find(key);
      // Skip a key that was deleted or accessed since it was sampled.
      if (item == nullptr || MarkOf(policy.order, *item) != taken_.mark) continue;
      if (policy.only_expiring && !item->expires()) continue;
      if (round < kSparedSamplesMax && IsSpared(*item, policy, now_ms)) continue;
      if (policy.order == Order::kDensity)
        keyspace.access().density()->OnEvicted(key.hash, {item->access()});
      return Victim{taken_.database, key, IsUseless(*item, now_ms), item->hidden()};
    }
  }
  return std::nullopt;
}

// Searches that find nothing become rarer, so that they cost little where no key has expired.
std::optional<Evictor::Victim> Evictor::NextExpired(const Keyspace& keyspace) {
  constexpr size_t kPauseMax = 32;
  if (expired_.empty()) {
    if (calls_to_search_ > 0) {
      --calls_to_search_;
      return std::nullopt;
    }
    FindExpired(keyspace);
    search_pause_ = expired_.empty() ? std::min(search_pause_ + 1, kPauseMax) : 0;
    calls_to_search_ = search_pause_ - std::min<size_t>(search_pause_, 4);
  }
  while (!expired_.empty()) {
    taken_ = std::move(expired_.back());
    expired_.pop_back();
    const HashedKey key = keyspace.Hash(taken_.key);
    const ItemHead* item = keyspace.database(taken_.database).Find(key);
    if (item != nullptr && IsUseless(*item, keyspace.access_clock()->wall_ms()))
      return Victim{taken_.database, key, true, item->hidden()};
  }
  return std::nullopt;
}

void Evictor::FindExpired(const Keyspace& keyspace) {
  const size_t count = search_pause_ < 4 ? 64 : 16;
  const std::span<const int> databases = keyspace.databases_in_use();
  for (size_t i = 0, searched = 0; i < databases.size() && searched < kSampledDatabasesMax; ++i) {
    const int index = databases[searched_database_++ % databases.size()];
    const Database& database = keyspace.database(index);
    if (database.expiring_size() == 0) continue;
    ++searched;
    const int64_t now_ms = keyspace.access_clock()->wall_ms();
    uint64_t& cursor = CursorsOf(index).expired;
    cursor = database.ScanExpiring(cursor, count, [&](const ItemHead& item) {
      if (IsUseless(item, now_ms))
        expired_.push_back({.key = std::string(item.key()), .database = index});
    });
  }
}

// Samples about `count` adjacent keys. Each key must be equally likely to come first. Otherwise
// ties would repeatedly evict the keys in sparse buckets, however popular they are. A group is
// therefore weighted by its size.
void Evictor::Draw(const Database& database, bool only_expiring, size_t count, uint64_t& random) {
  constexpr size_t kBucketMax = 11;  // Few buckets have more keys.
  do {
    drawn_.clear();
    VisitSome(database, only_expiring, count, random,
              [this](const ItemHead& item) { drawn_.push_back(&item); });
  } while (drawn_.size() < SizeOf(database, only_expiring) &&
           NextRandom(random) % (count + kBucketMax) >= drawn_.size());
  const auto first = static_cast<ptrdiff_t>(NextRandom(random) % drawn_.size());
  std::rotate(drawn_.begin(), drawn_.begin() + first, drawn_.end());
}

// Continues where the last sample ended. Every key is then examined at regular intervals, which
// finds the coldest ones sooner than random samples do.
void Evictor::Sweep(const Database& database, bool only_expiring, size_t count, uint64_t& cursor) {
  const auto take = [this](const ItemHead& item) { drawn_.push_back(&item); };
  drawn_.clear();
  while (drawn_.size() < std::min(count, SizeOf(database, only_expiring))) {
    cursor = only_expiring ? database.ScanExpiring(cursor, count, take)
                           : database.Scan(cursor, count, take);
  }
}

std::optional<Evictor::Victim> Evictor::NextAtRandom(const Keyspace& keyspace, bool only_expiring,
                                                     uint64_t& random) {
  const std::span<const int> databases = keyspace.databases_in_use();
  const int64_t now_ms = keyspace.access_clock()->wall_ms();
  int leased = 0;
  for (size_t empty = 0; empty < databases.size();) {
    next_database_ = (next_database_ + 1) % databases.size();
    const int index = databases[next_database_];
    const Database& database = keyspace.database(index);
    empty = SizeOf(database, only_expiring) == 0 ? empty + 1 : 0;
    if (empty != 0) continue;
    Draw(database, only_expiring, 1, random);
    const ItemHead& item = *drawn_.front();
    if (item.is_leased(now_ms) && ++leased <= kSparedSamplesMax) continue;
    taken_.key = item.key();
    return Victim{index, keyspace.Hash(taken_.key), IsUseless(item, now_ms), item.hidden()};
  }
  return std::nullopt;
}

// Returns false if no key can be evicted. Order::kDensity takes twice the policy's samples.
bool Evictor::Sample(Keyspace& keyspace, const EvictionPolicy& policy, bool spares_keys,
                     uint64_t& random) {
  const Scale scale(keyspace, policy.order);
  const bool learns = policy.order == Order::kDensity;
  const float ticks = learns ? keyspace.access().OnSample(policy.only_expiring) : 0;
  const int64_t now_ms = keyspace.access_clock()->wall_ms();
  if (!learns) {
    // Worths change only when the clock's second or minute does.
    if (!pool_.empty() && pool_.front().worth != scale.WorthOfMark(pool_.front().mark)) {
      for (Candidate& candidate : pool_) candidate.worth = scale.WorthOfMark(candidate.mark);
    }
  } else if (keyspace.size() <= kSmallKeyspaceKeys) {
    pool_.clear();
  }
  return VisitDatabases(keyspace, policy.only_expiring, random, [&](int index, size_t keys) {
    const Database& database = keyspace.database(index);
    const auto offer = [&](const ItemHead& item, double worth) {
      if (pool_.size() < PoolSizeOf(keyspace) || worth < pool_.front().worth)
        Offer(keyspace, index, item, MarkOf(policy.order, item), worth);
    };
    const auto spared = [&](const ItemHead* item) { return IsSpared(*item, policy, now_ms); };
    if (learns) {
      Sweep(database, policy.only_expiring, 2 * policy.samples, CursorsOf(index).sample);
      Observe(drawn_, ticks * static_cast<float>(keys), *keyspace.access().density());
    } else {
      Draw(database, policy.only_expiring, policy.samples, random);
    }
    if (spares_keys) std::erase_if(drawn_, spared);
    if (learns) {
      for (const auto& [item, worth] :
           LowestTwo(drawn_, *keyspace.access().density(), policy.scarcity)) {
        if (item != nullptr) offer(*item, worth);
      }
    } else {
      for (const ItemHead* item : drawn_) offer(*item, scale.WorthOf(*item));
    }
  });
}

// If the pool is full, the item must be worth less than its first candidate.
void Evictor::Offer(const Keyspace& keyspace, int database, const ItemHead& item, int64_t mark,
                    double worth) {
  const uint64_t hash = keyspace.Hash(item.key()).hash;
  const auto is_same = [&](const Candidate& candidate) {
    return candidate.hash == hash && candidate.database == database && candidate.key == item.key();
  };
  if (std::ranges::any_of(pool_, is_same)) return;
  auto to =
      std::ranges::find_if(pool_, [&](const Candidate& other) { return other.worth <= worth; });
  // Drop the worst candidate and reuse its string.
  Candidate fresh;
  if (pool_.size() >= PoolSizeOf(keyspace)) {
    fresh = std::move(pool_.front());
    to = std::move(pool_.begin() + 1, to, pool_.begin());
  } else {
    to = pool_.insert(to, Candidate());
  }
  fresh.key.assign(item.key());
  fresh.hash = hash;
  fresh.database = database;
  fresh.mark = mark;
  fresh.worth = worth;
  *to = std::move(fresh);
}

Evictor::Cursors& Evictor::CursorsOf(int database) {
  const auto index = static_cast<size_t>(database);
  if (index >= cursors_.size()) cursors_.resize(index + 1);
  return cursors_[index];
}

MemoryLayers Evictor::Survey(const Keyspace& keyspace, const EvictionPolicy& policy,
                             uint64_t& random) {
  constexpr size_t kSampleKeys = 64;
  if (policy.order == Order::kNone) return {};
  size_t keys = 0;
  for (const int index : keyspace.databases_in_use())
    keys += SizeOf(keyspace.database(index), policy.only_expiring);
  if (keys == 0) return {};

  const Scale scale(keyspace, policy.order);
  std::vector<MemoryLayer> sample;
  uint64_t bytes = 0;
  for (const int index : keyspace.databases_in_use()) {
    const Database& database = keyspace.database(index);
    const size_t size = SizeOf(database, policy.only_expiring);
    if (size == 0) continue;
    const size_t first = sample.size();
    const size_t table_bytes = database.table_bytes() / database.size();
    const size_t count = (kSampleKeys * size + keys - 1) / keys;
    // A visit ends at the end of the table. In a small table, a key may be sampled twice.
    while (sample.size() - first < std::min(count, size)) {
      VisitSome(database, policy.only_expiring, count, random, [&](const ItemHead& item) {
        sample.push_back({scale.WarmthOf(item), item.stored_bytes() + table_bytes});
      });
    }
    uint64_t estimated_bytes = 0;
    for (MemoryLayer& key : std::span(sample).subspan(first)) {
      key.bytes = key.bytes * size / (sample.size() - first);
      estimated_bytes += key.bytes;
    }
    const uint64_t all_bytes =
        database.item_bytes() + database.cold_bytes() + database.table_bytes();
    bytes += size == database.size() ? all_bytes : std::min(estimated_bytes, all_bytes);
  }
  std::ranges::sort(sample, {}, &MemoryLayer::warmth);
  MemoryLayers layers = LayersOf(sample, bytes);
  if (keyspace.charged_bytes() == keyspace.full_bytes()) return layers;
  const double rate =
      static_cast<double>(keyspace.charged_bytes()) / static_cast<double>(keyspace.full_bytes());
  for (MemoryLayer& layer : layers)
    layer.bytes = static_cast<uint64_t>(rate * static_cast<double>(layer.bytes));
  return layers;
}

}  // namespace storage
