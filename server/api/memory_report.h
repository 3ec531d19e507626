// A breakdown of the process's memory, for MEMORY STATS, MEMORY DOCTOR and INFO memory.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

namespace server {

struct MemoryReport {
  struct DatabaseTables {
    uint64_t keys = 0;
    uint64_t main_bytes = 0;
    uint64_t expires_bytes = 0;
  };

  // The allocator's statistics.
  uint64_t allocated = 0;
  uint64_t peak_allocated = 0;  // Sampled ten times a second.
  uint64_t startup_allocated = 0;
  uint64_t active = 0;  // Pages that contain allocations.
  uint64_t mapped = 0;  // All resident pages of the allocator, active or not.
  uint64_t resident = 0;
  std::string_view allocator;

  uint64_t keyspace_bytes = 0;  // Keys, values and their tables.
  std::map<int, DatabaseTables> databases;
  uint64_t clients = 0;
  uint64_t client_bytes = 0;  // Input and output buffers.

  uint64_t keys() const {
    uint64_t keys = 0;
    for (const auto& [index, database] : databases) keys += database.keys;
    return keys;
  }
  uint64_t table_bytes() const {
    uint64_t bytes = 0;
    for (const auto& [index, database] : databases) {
      bytes += database.main_bytes + database.expires_bytes;
    }
    return bytes;
  }
  uint64_t overhead_bytes() const { return startup_allocated + client_bytes + table_bytes(); }
};

}  // namespace server
