// Maps the keys of a partition to their blocked clients in arrival order, and collects which of
// these keys have changed.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "base/function_ref.h"
#include "storage/keyspace/key_hash.h"

namespace server {

class KeyWaits {
 public:
  explicit KeyWaits(uint64_t hash_seed)
      : waiters_(0, Hash{hash_seed}), changed_(0, Hash{hash_seed}) {}

  struct Key {
    int database = 0;
    std::string name;
    auto operator<=>(const Key&) const = default;
  };

  bool empty() const { return waiters_.empty(); }
  size_t size() const { return waiters_.size(); }  // Counts keys.
  // Waiter numbers must increase, and begin at 1.
  void Add(uint64_t waiter, int database, std::span<const std::string> keys,
           bool wakes_on_deletion = false);
  void Remove(uint64_t waiter, int database, std::span<const std::string> keys);
  // The first waiter after `waiter`. For a key that `is_absent`, only those that wake on deletion.
  std::optional<uint64_t> Next(const Key& key, uint64_t waiter = 0, bool is_absent = false) const;

  void KeyChanged(int database, std::string_view key);
  // Marks the keys for which `holds` is true as changed. They are about to be removed or were just
  // added.
  void DatabaseChanged(int database, base::FunctionRef<bool(std::string_view key)> holds);
  bool has_changed() const { return !changes_.empty(); }
  std::vector<Key> TakeChanged();  // In order, each once.

 private:
  struct Hash {
    uint64_t seed;
    size_t operator()(const Key& key) const {
      return storage::KeyHash(key.name, seed) + static_cast<size_t>(key.database);
    }
  };
  struct Waiters {
    std::set<uint64_t> all;
    std::set<uint64_t> waking_on_deletion;
  };

  std::unordered_map<Key, Waiters, Hash> waiters_;
  std::vector<Key> changes_;
  std::unordered_set<Key, Hash> changed_;  // Indexes changes_.
};

}  // namespace server
