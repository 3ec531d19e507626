// Visits all keys in steps, and advances in all databases alike. The keys so far are therefore a
// uniform sample. The keyspace may change between the steps.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "storage/keyspace/keyspace.h"

namespace storage {

class EvenWalk {
 public:
  EvenWalk(const Keyspace& keyspace, uint64_t first_hash)
      : keyspace_(keyspace), first_(first_hash / Database::HashAt(1)) {
    for (const int database : keyspace.databases_in_use()) parts_.push_back({database, first_});
  }

  bool done() const { return parts_.empty(); }
  size_t visited() const { return visited_; }

  void Step(base::FunctionRef<void(int database, const ItemHead&)> visit) {
    constexpr size_t kKeys = 8;
    const auto part = std::ranges::min_element(parts_, {}, &Part::position);
    const uint64_t cursor = part->position % kLap;
    const uint64_t next =
        keyspace_.database(part->database).Scan(cursor, kKeys, [&](const ItemHead& item) {
          ++visited_;
          visit(part->database, item);
        });
    part->position += (next == 0 ? kLap : next) - cursor;
    if (part->position >= first_ + kLap) parts_.erase(part);
  }

 private:
  static constexpr uint64_t kLap = uint64_t{1} << 53;  // See Database::Scan.

  struct Part {
    int database;
    uint64_t position;
  };

  const Keyspace& keyspace_;
  const uint64_t first_;
  std::vector<Part> parts_;
  size_t visited_ = 0;
};

}  // namespace storage
