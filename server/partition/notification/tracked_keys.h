// CLIENT TRACKING: records which clients cache which keys and need invalidations. Each shard has
// one for its partitions, and no other thread uses it.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "server/call/tracker.h"
#include "storage/keyspace/key_hash.h"

namespace server {

class TrackedKeys {
 public:
  using TrackerPtr = std::shared_ptr<const Tracker>;

  explicit TrackedKeys(uint64_t hash_seed) : readers_(0, Hash{hash_seed}) {}

  // A client has read the key, and is told of its next change.
  void Remember(std::string_view key, const TrackerPtr& tracker);
  // Registers a client that has enabled tracking, in default or broadcast mode.
  void Add(const TrackerPtr& tracker);
  void Sweep();  // Removes departed clients.

  bool empty() const { return !any_on_; }  // No client has tracking on.
  const std::vector<TrackerPtr>& broadcasts() const { return broadcasts_; }
  size_t keys() const { return readers_.size(); }
  size_t items() const { return items_; }  // Pairs of a key and a client.
  size_t memory_bytes() const { return key_bytes_ + 128 * keys() + 48 * items_; }  // An estimate.
  // Returns the clients to notify after client `by` (0: none) has changed the key.
  std::vector<TrackerPtr> Take(std::string_view key, uint64_t by);
  // Does the same for an arbitrary key, to shrink the table.
  std::vector<TrackerPtr> TakeAny(std::string& key);
  void Forget() { readers_.clear(), items_ = key_bytes_ = 0; }

 private:
  using Readers = std::vector<TrackerPtr>;
  struct Hash {
    using is_transparent = void;
    uint64_t seed;
    size_t operator()(std::string_view key) const { return storage::KeyHash(key, seed); }
  };
  std::unordered_map<std::string, std::set<TrackerPtr>, Hash, std::equal_to<>> readers_;
  Readers trackers_;    // The newest tracker of each client.
  Readers broadcasts_;  // The trackers with prefixes.
  bool any_on_ = false;
  size_t items_ = 0;
  size_t key_bytes_ = 0;
};

}  // namespace server
