// Estimates the replies of writes that return stored values, such as pops. A write cannot be tried
// out, and nobody may refuse it after its transaction's decision.
#pragma once

#include <cstddef>
#include <unordered_map>

#include "storage/keyspace/item.h"

namespace server {

class TakenValues {
 public:
  // The bytes of the next `count` elements of `item`, or of its string.
  size_t Add(const storage::ItemHead& item, size_t count);

 private:
  std::unordered_map<const storage::ItemHead*, size_t> taken_;  // The elements of earlier calls.
};

}  // namespace server
