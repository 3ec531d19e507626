// Chooses keys to evict as Redis does. Each call samples a few keys, and a pool keeps the best
// candidates so far. The result is nearly as good as sorting all keys
// (https://redis.io/docs/latest/develop/reference/eviction/).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/keyspace/keyspace.h"

namespace storage {

struct EvictionPolicy {
  enum class Order { kNone, kIdle, kFrequency, kExpiry, kRandom };

  Order order = Order::kNone;
  bool only_expiring = false;  // Keys without an expiry stay.
  size_t samples = 5;          // Keys sampled per database and eviction.
  bool operator==(const EvictionPolicy&) const = default;
};

class Evictor {
 public:
  struct Victim {
    int database = 0;
    HashedKey key;  // Valid until the next call.
  };

  // Drops the candidates. Call it when the policy or the keyspace changes.
  void Forget() { pool_.clear(); }
  // Returns the next key to evict, if any. `random` is a generator's state. The keyspace must have
  // an access clock.
  std::optional<Victim> Next(const Keyspace& keyspace, const EvictionPolicy& policy,
                             uint64_t& random);

 private:
  struct Candidate {
    std::string key;
    uint64_t hash = 0;
    int database = 0;
    int64_t mark = 0;  // The item's access bits or deadline when it was sampled.
  };
  static constexpr size_t kPoolMax = 16;  // Redis's EVPOOL_SIZE.

  std::optional<Victim> NextAtRandom(const Keyspace& keyspace, bool only_expiring,
                                     uint64_t& random);
  void Draw(const Database& database, bool only_expiring, size_t count, uint64_t& random);
  bool Sample(const Keyspace& keyspace, const EvictionPolicy& policy, uint64_t& random);
  void Offer(const Keyspace& keyspace, EvictionPolicy::Order order, int database, const Item& item);

  std::vector<Candidate> pool_;  // The best one last.
  std::vector<const Item*> drawn_;
  Candidate taken_;
  size_t next_database_ = 0;  // Random eviction cycles through the databases.
};

}  // namespace storage
