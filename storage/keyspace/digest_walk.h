// Takes digests of a keyspace without stopping it: the state at the moment the walk was made, read
// in slices on the owner's thread between commands. A key that is about to be changed and was not
// read yet is read first, so the owner passes on what a ChangeObserver is told.
//
// Keys are sorted into ranges, each with a digest of its own, by what the caller's function says of
// a key's bytes: it must not depend on this keyspace, or replicas could not compare.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "storage/keyspace/digest.h"
#include "storage/keyspace/keyspace.h"

namespace storage {

class DigestWalk {
 public:
  using RangeOf = std::function<size_t(std::string_view key)>;  // Below `ranges`.

  // `keyspace` outlives the walk.
  DigestWalk(const Keyspace& keyspace, size_t ranges, RangeOf range_of);

  // Before the change is made to memory, for each change until the walk has ended.
  void BeforeChange(int database, const HashedKey& key);
  void BeforeClear(int database);

  // Reads keys that cost about `cost_max` bytes of work; a large collection is read whole.
  void Step(size_t cost_max);
  bool done() const { return database_ == databases_; }
  // Too much was cleared at once to be read before: there is no digest of that moment any more.
  bool lost() const { return lost_; }
  const std::vector<KeyspaceDigest>& digests() const { return digests_; }  // Once it is done.

 private:
  // A key by 128 bits of hash: another one with the same bits will not be met.
  struct KeyId {
    uint64_t low;
    uint64_t high;
    bool operator==(const KeyId&) const = default;
  };
  struct LowBits {
    size_t operator()(const KeyId& id) const { return id.low; }
  };
  static KeyId IdOf(int database, std::string_view key);

  bool IsPassed(int database, uint64_t hash) const;
  size_t ReadSome(size_t keys);
  void Add(int database, const Item& item);

  const Keyspace& keyspace_;
  const int databases_;  // Others come into use only after it began.
  const RangeOf range_of_;
  std::vector<KeyspaceDigest> digests_;

  // The walk stands before the keys at `cursor_` of `database_`.
  int database_ = 0;
  uint64_t cursor_ = 0;
  bool lost_ = false;
  std::array<bool, kDatabases> cleared_ = {};  // What is in there now came later.
  // Keys still to come that need no reading: they were read before a change, or are new.
  std::unordered_set<KeyId, LowBits> known_;
};

}  // namespace storage
