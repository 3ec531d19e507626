// The keys that commands and transactions use, and an index that finds conflicts between them.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/function_ref.h"
#include "storage/keyspace/key_hash.h"

namespace server {

// A name stands for that key in every database, which covers MOVE, COPY and SELECT in scripts.
struct Claim {
  std::vector<std::string> keys = {};
  bool all = false;     // The whole partition.
  bool writes = false;  // Claims that only read do not conflict with each other.

  static auto Fields(auto& self) { return std::tie(self.keys, self.all, self.writes); }
};

class Claims {
 public:
  using Test = base::FunctionRef<bool(uint64_t owner)>;

  explicit Claims(uint64_t hash_seed) : by_key_(0, Hash{hash_seed}) {}

  bool empty() const { return owners_.empty(); }
  // An owner may add several claims with the same `writes`, and removes their union.
  void Add(uint64_t owner, const Claim& claim);
  void Remove(uint64_t owner, const Claim& claim);

  // Whether `test` holds for the owner of a conflicting claim. It may see an owner several times.
  bool AnyConflict(const Claim& claim, Test test) const;
  bool Conflicts(const Claim& claim) const;
  bool Conflicts(std::string_view key, bool writes) const;
  bool Covers(std::string_view key) const { return !empty() && Conflicts(key, /*writes=*/true); }
  bool CoversAll() const { return !of_all_.empty(); }

 private:
  struct Owners {
    std::set<uint64_t> readers;
    std::set<uint64_t> writers;

    bool empty() const { return readers.empty() && writers.empty(); }
    std::set<uint64_t>& of(const Claim& claim) { return claim.writes ? writers : readers; }
    bool AnyConflict(bool writes, Test test) const;
  };
  struct Hash {
    using is_transparent = void;
    uint64_t seed;
    size_t operator()(std::string_view key) const { return storage::KeyHash(key, seed); }
  };

  std::unordered_map<std::string, Owners, Hash, std::equal_to<>> by_key_;
  Owners of_all_;
  Owners owners_;
};

}  // namespace server
