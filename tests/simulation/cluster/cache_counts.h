// What CacheClients have done.
#pragma once

#include <cstdint>

namespace sim {

struct CacheCounts {
  uint64_t fresh_reads = 0;
  uint64_t invalidations = 0;
  uint64_t refused_stores = 0;

  void operator+=(const CacheCounts& other) {
    fresh_reads += other.fresh_reads;
    invalidations += other.invalidations;
    refused_stores += other.refused_stores;
  }
};

}  // namespace sim
