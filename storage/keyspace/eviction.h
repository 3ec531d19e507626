// Chooses keys to evict. As in Redis, each call samples a few keys, and a pool keeps the best
// candidates so far. The result is nearly as good as sorting all keys
// (https://redis.io/docs/latest/develop/reference/eviction/).
//
// Under every policy, expired keys go first and leased keys last.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/keyspace/keyspace.h"
#include "storage/keyspace/memory_layers.h"

namespace storage {

struct EvictionPolicy {
  enum class Order { kNone, kIdle, kFrequency, kExpiry, kRandom, kDensity };

  Order order = Order::kNone;
  bool only_expiring = false;  // Keys without an expiry stay.
  size_t samples = 5;          // Keys sampled per database and eviction; see Evictor::Sample.
  Scarcity scarcity = Scarcity::kMemory;
  bool evicts_any() const { return order != Order::kNone && !only_expiring; }
  bool MayEvict(const ItemHead& item) const {
    return evicts_any() || (order != Order::kNone && item.expires());
  }
  bool operator==(const EvictionPolicy&) const = default;
};

// The keyspace must have an access clock, and under Order::kDensity a HitDensity. `random` is a
// generator's state.
class Evictor {
 public:
  struct Victim {
    int database = 0;
    HashedKey key;  // Valid until the next call.
    bool expired = false;
    bool hidden = false;  // See Item::hidden.
  };

  // Drops the candidates. Call it when the policy or the keyspace changes.
  void Forget() { pool_.clear(); }
  // Returns the next key to evict, if any.
  std::optional<Victim> Next(Keyspace& keyspace, const EvictionPolicy& policy, uint64_t& random);
  // The lowest goes first. For an order that says nothing about use, it is that of kIdle.
  static double WorthOf(const Keyspace& keyspace, EvictionPolicy::Order order,
                        const ItemHead& item);
  // Estimates from a sample what eviction would free, in its order.
  static MemoryLayers Survey(const Keyspace& keyspace, const EvictionPolicy& policy,
                             uint64_t& random);

 private:
  struct Candidate {
    std::string key;
    uint64_t hash = 0;
    int database = 0;
    int64_t mark = 0;  // The item's access bits or deadline when it was sampled.
    double worth = 0;
  };
  struct Cursors {
    uint64_t expired = 0;
    uint64_t sample = 0;
  };
  class Scale;

  std::optional<Victim> NextExpired(const Keyspace& keyspace);
  void FindExpired(const Keyspace& keyspace);
  std::optional<Victim> NextAtRandom(const Keyspace& keyspace, bool only_expiring,
                                     uint64_t& random);
  void Draw(const Database& database, bool only_expiring, size_t count, uint64_t& random);
  void Sweep(const Database& database, bool only_expiring, size_t count, uint64_t& cursor);
  bool Sample(Keyspace& keyspace, const EvictionPolicy& policy, bool spares_keys, uint64_t& random);
  void Offer(const Keyspace& keyspace, int database, const ItemHead& item, int64_t mark,
             double worth);
  Cursors& CursorsOf(int database);

  std::vector<Candidate> pool_;  // The best one last.
  std::vector<Candidate> expired_;
  std::vector<const ItemHead*> drawn_;
  std::vector<Cursors> cursors_;  // By database.
  Candidate taken_;
  Scarcity scarcity_ = Scarcity::kMemory;  // That of the pool.
  size_t next_database_ = 0;               // Random eviction cycles through the databases.
  size_t searched_database_ = 0;  // So does the search for expired keys, if there are many.
  size_t calls_to_search_ = 0;    // Until the next search for expired keys.
  size_t search_pause_ = 0;
};

}  // namespace storage
