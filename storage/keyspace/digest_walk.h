// Digests a keyspace without stopping it. The walk reads the state at the time of its construction,
// in slices on the owner's thread between commands. An unread key must be read before it changes,
// so the owner forwards all ChangeObserver calls.
//
// The caller's function assigns each key to a range with its own digest. It must depend only on the
// key's bytes, so that replicas can compare results.
#pragma once

#include <bitset>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "base/memory_budget.h"
#include "storage/keyspace/digest.h"
#include "storage/keyspace/frozen_value.h"
#include "storage/keyspace/keyspace.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace storage {

class DigestWalk {
 public:
  using RangeOf = std::function<size_t(std::string_view key)>;  // Below `ranges`.

  // `keyspace` and `memory` outlive the walk.
  DigestWalk(const Keyspace& keyspace, size_t ranges, RangeOf range_of, base::BudgetRef memory);

  // Call these before each change until the walk has ended.
  void BeforeChange(int database, const HashedKey& key);
  void BeforeClear(int database);

  // Reads keys that cost about `cost_max` bytes of work. A large value takes several steps.
  void Step(size_t cost_max);
  bool done() const { return database_ == kDatabases && frozen_.empty() && cold_.empty(); }
  // True if a database was cleared that was too large to read first, a long record did not fit
  // into memory, or cold values were damaged or changed faster than they were read. The walk has no
  // result then.
  bool lost() const { return lost_; }
  // Steps make no progress until there is memory for a long record. The owner sets the deadline.
  bool awaits_memory() const { return memory_.bytes() < wanted_bytes_; }
  void Abandon();                                                          // The walk is lost.
  const std::vector<KeyspaceDigest>& digests() const { return digests_; }  // Once it is done.

 private:
  // Identifies a key by a 128-bit hash. Collisions are negligible.
  struct KeyId {
    uint64_t low;
    uint64_t high;
    bool operator==(const KeyId&) const = default;
  };
  struct LowBits {
    size_t operator()(const KeyId& id) const { return id.low; }
  };
  static KeyId IdOf(int database, std::string_view key);

  struct Frozen {
    size_t range;
    std::unique_ptr<FrozenDigest> digest;
  };

  struct Cold {
    int database;
    ItemPtr item;
    ValueHandle handle;
    std::shared_ptr<KeyspaceDigest> digest;  // The reading thread sets it for a value in blocks.
  };

  bool IsPassed(int database, uint64_t hash) const;
  size_t ReadSome(size_t keys);
  size_t ReadFrozen();
  size_t ReadCold();
  // Reads or freezes the item. `cost` is the work of the caller so far, and grows.
  void Add(int database, const ItemHead& item, size_t& cost);

  const Keyspace& keyspace_;
  const std::vector<int> databases_;  // The others were unused when the walk began.
  const RangeOf range_of_;
  std::vector<KeyspaceDigest> digests_;

  // The walk resumes at `cursor_` of `database_`.
  int database_ = 0;
  uint64_t cursor_ = 0;
  bool lost_ = false;
  std::bitset<kDatabases> cleared_;  // Their current keys are newer than the walk.
  // Keys ahead of the cursor to skip: they are new, or were read before a change.
  std::unordered_set<KeyId, LowBits> known_;
  std::vector<Frozen> frozen_;  // They are read before further keys.
  std::deque<Cold> cold_;
  size_t cold_bytes_ = 0;
  size_t wanted_bytes_ = 0;  // For the longest record among them.
  const base::BudgetRef budget_;
  base::Reservation memory_;
};

}  // namespace storage
