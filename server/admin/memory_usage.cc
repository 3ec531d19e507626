#include "server/admin/memory_usage.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "server/io/process_memory.h"
#include "server/shard/gather_reports.h"
#include "server/shard/shard.h"

namespace server {
namespace {

MemoryReport DescribeMemory(Shard& shard) {
  MemoryReport report;
  for (const auto& host : shard.hosts().all()) {
    const storage::Keyspace& keyspace = host->partition().keyspace();
    report.keyspace_bytes += keyspace.memory_bytes();
    for (int index = 0; index < keyspace.databases_in_use(); ++index) {
      const storage::Database& database = keyspace.database(index);
      if (database.size() == 0 || !HasSlots(*host)) continue;
      MemoryReport::DatabaseTables& sum = report.databases[index];
      sum.keys += database.size();
      // Both tables are of one kind, so divide their bytes by their numbers of entries.
      const uint64_t expires = database.table_bytes() * database.expiring_size() /
                               (database.size() + database.expiring_size());
      sum.expires_bytes += expires;
      sum.main_bytes += database.table_bytes() - expires;
    }
  }
  shard.clients().ForEach([&](const Session& session) {
    ++report.clients;
    report.client_bytes += session.activity().input_bytes + session.activity().output_bytes;
  });
  return report;
}

MemoryReport TotalMemory(const std::vector<MemoryReport>& parts, const StatsSampler& sampler) {
  const AllocatorMemory allocator = ReadAllocatorMemory();
  MemoryReport sum;
  sum.allocated = allocator.allocated;
  sum.active = allocator.active;
  sum.mapped = allocator.resident;
  sum.resident = ResidentBytes();
  sum.allocator = AllocatorName();
  sum.startup_allocated = sampler.startup_allocated();
  sum.peak_allocated = std::max(sampler.peak_allocated(), sum.allocated);
  for (const MemoryReport& part : parts) {
    sum.keyspace_bytes += part.keyspace_bytes;
    sum.clients += part.clients;
    sum.client_bytes += part.client_bytes;
    for (const auto& [index, tables] : part.databases) {
      sum.databases[index].keys += tables.keys;
      sum.databases[index].main_bytes += tables.main_bytes;
      sum.databases[index].expires_bytes += tables.expires_bytes;
    }
  }
  return sum;
}

}  // namespace

void GatherMemory(Shard& caller, const StatsSampler& sampler,
                  std::function<void(const MemoryReport&)> done) {
  GatherReports<MemoryReport>(
      caller, DescribeMemory,
      [&sampler, done = std::move(done)](const std::vector<MemoryReport>& parts) {
        done(TotalMemory(parts, sampler));
      });
}

}  // namespace server
