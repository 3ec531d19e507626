// Chooses the keys whose loss hurts least, as Redis does: a few keys are looked at each time, and
// the best candidates seen so far are kept in a pool, which makes the choice nearly as good as a
// whole order of all keys would (https://redis.io/docs/latest/develop/reference/eviction/).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/keyspace/keyspace.h"

namespace storage {

struct EvictionPolicy {
  enum class Order { kNone, kIdle, kFrequency, kExpiry, kRandom };  // Who goes first.

  Order order = Order::kNone;
  bool only_expiring = false;  // Keys without an expiry stay.
  size_t samples = 5;          // Keys of each database that one choice looks at.
  bool operator==(const EvictionPolicy&) const = default;
};

class Evictor {
 public:
  struct Victim {
    int database = 0;
    HashedKey key;  // Valid until the next call.
  };

  // The policy was changed, or the keyspace is another one: what was seen says nothing any more.
  void Forget() { pool_.clear(); }
  // The key that is to go next, or nothing if none may go. `random` is a generator's state. The
  // keyspace must have an access clock.
  std::optional<Victim> Next(const Keyspace& keyspace, const EvictionPolicy& policy,
                             uint64_t& random);

 private:
  struct Candidate {
    std::string key;
    uint64_t hash = 0;
    int database = 0;
    int64_t mark = 0;  // What the item said when it was seen: its access bits, or its deadline.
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
  int next_database_ = 0;  // At random, databases take turns.
};

}  // namespace storage
