// The limits up to which collections keep their compact encoding. They are settings of a node, with
// the defaults of Redis.
#pragma once

#include <cstddef>

#include "storage/types/stream_limits.h"

namespace storage {

struct Thresholds {
  size_t hash_entries_max = 512;  // hash-max-listpack-entries
  size_t hash_value_max = 64;     // hash-max-listpack-value, bytes of a field or a value
  size_t zset_entries_max = 128;  // zset-max-listpack-entries
  size_t zset_value_max = 64;     // zset-max-listpack-value
  size_t set_intset_max = 512;    // set-max-intset-entries
  // list-max-listpack-size: bytes of a block, and where the setting is a positive count, elements
  // of one.
  size_t list_block_bytes = 8192;
  size_t list_block_entries = ~size_t{0};
  StreamLimits stream = {};
  size_t set_packed_entries = 128;  // set-max-listpack-entries
  size_t set_packed_value = 64;     // set-max-listpack-value
  size_t hll_sparse_bytes = 3000;   // hll-sparse-max-bytes
};

inline constexpr Thresholds kDefaultThresholds;

}  // namespace storage
