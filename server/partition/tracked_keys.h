// CLIENT TRACKING: which clients keep copies of which keys, and have to hear when these change.
// One for each shard, for the keys of its partitions: no other thread touches it.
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
  // A client that keeps copies from now on, or hears of every change under its prefixes.
  void Add(const TrackerPtr& tracker);
  void Sweep();  // Forgets those that have left.

  bool empty() const { return !any_on_; }  // Nobody is to be told of anything.
  bool has_readers() const { return !readers_.empty() || !broadcasts_.empty(); }
  size_t keys() const { return readers_.size(); }
  size_t items() const { return items_; }  // Pairs of a key and a client.
  // Who has to hear that the key changed, by the client `by` (0: nobody's).
  std::vector<TrackerPtr> Take(std::string_view key, uint64_t by);
  // The same of a key chosen by chance, to make room.
  std::vector<TrackerPtr> TakeAny(std::string& key);
  void Forget() { readers_.clear(), items_ = 0; }

 private:
  using Readers = std::vector<TrackerPtr>;
  struct Hash {
    using is_transparent = void;
    uint64_t seed;
    size_t operator()(std::string_view key) const { return storage::KeyHash(key, seed); }
  };
  std::unordered_map<std::string, std::set<TrackerPtr>, Hash, std::equal_to<>> readers_;
  Readers trackers_;    // The newest of each client,
  Readers broadcasts_;  // and those with prefixes.
  bool any_on_ = false;
  size_t items_ = 0;
};

}  // namespace server
