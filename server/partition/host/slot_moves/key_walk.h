// Walks the keys of all databases in slices. The keyspace may change between them.
//
// Keys are stored in hash order and not by slot, so finding the keys of some slots takes a walk
// over all keys.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/function_ref.h"
#include "storage/keyspace/keyspace.h"

namespace server {

class KeyWalk {
 public:
  bool done() const { return database_ == kEnd; }

  // False if the walk is certain to visit the key later, provided that it exists then.
  bool HasPassed(int database, const storage::HashedKey& key) const {
    return database != database_ ? database < database_
                                 : key.hash < storage::Database::HashAt(cursor_);
  }

  // Visits about `count` keys. A key may come twice. `visit` must not change the keyspace.
  void Next(const storage::Keyspace& keyspace, size_t count,
            base::FunctionRef<void(int database, const storage::ItemHead&)> visit) {
    cursor_ = keyspace.database(database_).Scan(
        cursor_, count, [&](const storage::ItemHead& item) { visit(database_, item); });
    if (cursor_ != 0) return;
    const auto used = keyspace.databases_in_use();
    const auto next = std::ranges::upper_bound(used, database_);
    database_ = next == used.end() ? kEnd : *next;
  }

 private:
  static constexpr int kEnd = INT32_MAX;

  int database_ = 0;
  uint64_t cursor_ = 0;
};

}  // namespace server
