#include "server/cluster/memory/memory_level.h"

#include <algorithm>
#include <span>

namespace server {
namespace {

// Returns the memory in use if every partition were evicted down to `level`.
uint64_t BytesAt(std::span<const ReplicaMemory> partitions, uint64_t level) {
  uint64_t sum = 0;
  for (const ReplicaMemory& partition : partitions) {
    uint64_t fixed_bytes = partition.bytes;
    for (const storage::MemoryLayer& layer : partition.layers)
      fixed_bytes -= std::min(fixed_bytes, layer.bytes);
    sum += std::max(fixed_bytes, std::min(partition.bytes, level));
  }
  return sum;
}

}  // namespace

uint64_t MemoryLevel(const MemoryShares& memory) {
  const std::span<const ReplicaMemory> partitions = memory.replicas;
  const uint64_t maxmemory = memory.budget;
  if (partitions.empty()) return maxmemory;
  const uint64_t used = BytesAt(partitions, UINT64_MAX);
  if (used <= maxmemory) {
    uint64_t largest = 0;
    for (const ReplicaMemory& partition : partitions) {
      largest = std::max(largest, partition.bytes);
    }
    return largest + (maxmemory - used) / partitions.size();
  }
  // Binary search for the highest level that fits.
  uint64_t fits = 0;
  uint64_t above = maxmemory + 1;
  while (above - fits > 1) {
    const uint64_t middle = fits + (above - fits) / 2;
    (BytesAt(partitions, middle) <= maxmemory ? fits : above) = middle;
  }
  return fits;
}

uint64_t RoundedMemoryLevel(uint64_t level, uint64_t before) {
  const uint64_t step = level / 128;
  const bool holds = before <= level && level - before <= 2 * step;
  // 0 would mean no limit.
  return holds && before != 0 ? before : std::max<uint64_t>(level - step, 1);
}

}  // namespace server
