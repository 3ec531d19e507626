#include "server/cluster/memory/memory_level.h"

#include <algorithm>

namespace server {

uint64_t RoundedMemoryLevel(uint64_t level, uint64_t before) {
  const uint64_t step = level / 128;
  const bool holds = before <= level && level - before <= 2 * step;
  // 0 would mean no limit.
  return holds && before != 0 ? before : std::max<uint64_t>(level - step, 1);
}

}  // namespace server
