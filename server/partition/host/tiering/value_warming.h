// Loads a replica's cold values in the background (docs/internals/tiering.md). The shard decides
// when, and calls Step.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "base/memory_budget.h"
#include "server/partition/execution/partition.h"
#include "server/partition/host/slot_moves/key_walk.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {

class ValueWarming {
 public:
  explicit ValueWarming(Partition& partition) : partition_(partition) {}

  // The next steps load the cold values that are worth most, about `bytes` of them.
  void BeginHottest(storage::EvictionPolicy::Order order, uint64_t bytes);
  bool loads_hottest() const { return hottest_.bar != nullptr; }
  // Otherwise it loads the values in the order of the keys. With `unplaces` they also leave their
  // files. Returns false if it must wait for the disk or for memory, or has come to the last key.
  bool Step(bool unplaces);
  // Whether a walk has just failed to load any of the same values.
  bool IsFutile(bool unplaces) const;
  bool has_arrivals() const { return !fetched_.empty() && fetched_.front().has_arrived(); }
  void Stop();

 private:
  struct Fetched {
    int database;
    std::string key;
    storage::ValueHandle handle = nullptr;  // Null if the value is in memory, or only found.

    bool has_arrived() const { return !handle || handle->has_arrived; }
  };
  // The first walk takes the values that are worth more than the bar, and a second one those that
  // are worth as much. The bar is an item, because all worths sink as time passes.
  struct Hottest {
    storage::ItemPtr bar = nullptr;
    storage::EvictionPolicy::Order order = {};
    uint64_t bytes_left = 0;
    uint64_t waits_until_ms = 0;  // For memory.
    bool takes_equal = false;
  };

  struct FutileWalk {
    uint64_t until_ms = 0;
    uint64_t cold_keys = 0;
    bool unplaces = false;
  };

  void FindNext(bool unplaces);
  void FindHottest();
  storage::ItemHead* ItemOf(const Fetched& value) const;
  bool FetchFound();

  Partition& partition_;
  KeyWalk walk_;
  bool has_loaded_ = false;  // In this walk.
  FutileWalk futile_;
  Hottest hottest_;
  std::deque<Fetched> found_;  // One scan may find more than fits into memory.
  std::deque<Fetched> fetched_;
  base::Reservation memory_;  // For the reads of `fetched_`.
};

}  // namespace server
