// Size limits of stream blocks. The defaults are Redis 7.0's; 0 means no limit.
#pragma once

#include <cstddef>

namespace storage {

struct StreamLimits {
  size_t block_bytes = 4096;     // stream-node-max-bytes
  size_t block_entries = 100;    // stream-node-max-entries
  size_t idmp_duration_s = 100;  // stream-idmp-duration
  size_t idmp_entries = 100;     // stream-idmp-maxsize
};

}  // namespace storage
