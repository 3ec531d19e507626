// Looks at the stored keys of a shard: it draws samples, and remembers the largest keys it has
// seen.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "server/sampling/key_report.h"
#include "storage/keyspace/keyspace.h"

namespace server {

using KeyspaceVisitor = base::FunctionRef<void(const storage::Keyspace&)>;
// Visits the keyspaces of the partitions that the shard leads, so that each key counts once.
using LedKeyspaces = std::function<void(KeyspaceVisitor)>;

class KeySurvey {
 public:
  struct Totals {
    size_t partitions = 0;
    size_t keys = 0;
    size_t hidden_keys = 0;   // They are among `keys`.
    size_t item_bytes = 0;    // Without compression.
    size_t memory_bytes = 0;  // Including the tables, and like the above the cold values.
    size_t cold_bytes = 0;
  };
  // `weight` is the number of keys that the item stands for.
  using ItemVisitor = base::FunctionRef<void(const storage::ItemHead& item, double weight)>;

  void set_keyspaces(LedKeyspaces keyspaces) { keyspaces_ = std::move(keyspaces); }

  Totals Measure() const;
  // Inspects about `count` keys, and visits those that clients can see. Returns how many it took,
  // without hidden items.
  size_t Sample(size_t count, int64_t now_ms, ItemVisitor visit);
  // The same for sums of sizes. One large key in a sample would stand for many, so the remembered
  // large keys are all visited instead, and stand for themselves.
  size_t SampleForSizes(size_t count, int64_t now_ms, ItemVisitor visit);
  // Inspects the next `count` keys of a walk over all of them.
  void Walk(size_t count);

  // Remembers the key if it is among the largest.
  void Offer(const storage::Keyspace& keyspace, int database, const storage::ItemHead& item);
  // Looks up the remembered keys again, and returns those that still exist.
  std::vector<Tally> Largest(int64_t now_ms);

 private:
  struct Candidate {
    Tally tally;
    uint64_t hash_seed = 0;  // Tells in which keyspace to look.
    uint64_t hash = 0;
  };

  size_t SampleDatabase(const storage::Keyspace& keyspace, int database, size_t count,
                        int64_t now_ms, ItemVisitor visit);

  LedKeyspaces keyspaces_ = [](KeyspaceVisitor) {};
  std::vector<Candidate> candidates_;
  size_t candidate_bytes_min_ = 0;
  uint64_t random_ = 0;
  size_t walked_databases_ = 0;  // Counted over all keyspaces.
  uint64_t walk_cursor_ = 0;
};

// False for an expired key, and so for the hidden items of leases and stale values.
inline bool IsVisible(const storage::ItemHead& item, int64_t now_ms) {
  return !item.expires() || item.expire_at_ms() > now_ms;
}

}  // namespace server
