// Loads the keys of the next few commands into the processor's cache, so that their misses overlap.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "storage/keyspace/keyspace.h"

namespace server {

class KeyPrefetcher {
 public:
  static constexpr size_t kKeysMax = 16;

  explicit KeyPrefetcher(storage::Keyspace& keyspace) : keyspace_(keyspace) {}

  // Most commands have their key here. For the others, only some time is lost.
  template <typename Arguments>
  void Add(int database, const Arguments& args) {
    constexpr size_t kKeyBytesMax = 256;
    if (database >= storage::kDatabases || args.size() < 2 || args[1].size() > kKeyBytesMax) return;
    Key& key = keys_.at(count_++) = {&keyspace_.database(database), keyspace_.Hash(args[1]).hash};
    key.database->Prefetch(key.hash);
  }

  // Call it after at most kKeysMax calls of Add. Their buckets have loaded meanwhile.
  void Finish() {
    for (const Key& key : std::span(keys_).first(count_)) key.database->PrefetchItem(key.hash);
    count_ = 0;
  }

 private:
  struct Key {
    const storage::Database* database = nullptr;
    uint64_t hash = 0;
  };

  storage::Keyspace& keyspace_;
  std::array<Key, kKeysMax> keys_;
  size_t count_ = 0;
};

}  // namespace server
