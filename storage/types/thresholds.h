// The limits up to which collections keep their compact encoding. They are settings of a node, with
// the defaults of Redis 7.0.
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
  // These have no setting, because Redis 7.0 has no packed sets. Above them, the linear search
  // costs more than the table would.
  size_t set_packed_entries = 32;
  size_t set_packed_value = 64;
  size_t hll_sparse_bytes = 3000;  // hll-sparse-max-bytes
};

inline constexpr Thresholds kDefaultThresholds;

}  // namespace storage
