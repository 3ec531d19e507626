// What the process uses its memory for, over all shards: INFO memory, and what MEMORY asks for.
#include <unistd.h>

#include <cstdio>

#include "server/admin/info_parts.h"
#include "server/admin/info_section.h"
#include "server/io/process_memory.h"
#include "server/node/node.h"

namespace server {
namespace {

double Ratio(uint64_t whole, uint64_t part) {
  return part == 0 ? 0 : static_cast<double>(whole) / static_cast<double>(part);
}

int64_t Difference(uint64_t whole, uint64_t part) {
  return static_cast<int64_t>(whole) - static_cast<int64_t>(part);
}

// "name_ratio" and "name_bytes": how much more `whole` is.
void Compare(InfoSection& section, const std::string& name, uint64_t whole, uint64_t part) {
  section.Add(name + "_ratio", TwoPlaces(Ratio(whole, part)));
  section.Add(name + "_bytes", Difference(whole, part));
}

}  // namespace

std::string HumanBytes(uint64_t bytes) {
  if (bytes < 1024) return std::to_string(bytes) + "B";
  static constexpr char kUnits[] = "KMGTP";
  double value = static_cast<double>(bytes) / 1024;
  size_t unit = 0;
  for (; value >= 1024 && unit + 2 < sizeof kUnits; value /= 1024) ++unit;
  return TwoPlaces(value) + kUnits[unit];
}

std::string TwoPlaces(double value) {
  char text[32];
  std::snprintf(text, sizeof text, "%.2f", value);
  return text;
}

static MemoryReport DescribeMemory(Shard& shard) {
  MemoryReport report;
  for (const auto& host : shard.hosts().all()) {
    const storage::Keyspace& keyspace = host->partition().keyspace();
    report.keyspace_bytes += keyspace.memory_bytes();
    for (int index = 0; index < keyspace.databases_in_use(); ++index) {
      const storage::Database& database = keyspace.database(index);
      if (database.size() == 0 || !HasSlots(*host)) continue;
      MemoryReport::DatabaseTables& sum = report.databases[index];
      sum.keys += database.size();
      // Two tables of one kind: what each takes goes by what it holds.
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

void Node::Memory(Shard& asker, std::function<void(const MemoryReport&)> answer) {
  auto parts = std::make_shared<std::vector<MemoryReport>>(shards_.size());
  OnEveryShard(
      asker,
      [parts](Shard& shard) {
        (*parts)[static_cast<size_t>(shard.index())] = DescribeMemory(shard);
        return std::string();
      },
      [this, parts, answer = std::move(answer)](const std::string&) {
        const AllocatorMemory allocator = ReadAllocatorMemory();
        MemoryReport sum;
        sum.allocated = allocator.allocated;
        sum.active = allocator.active;
        sum.mapped = allocator.resident;
        sum.resident = ResidentBytes();
        sum.allocator = AllocatorName();
        sum.startup_allocated = startup_allocated_;
        sum.peak_allocated = std::max(peak_allocated_.load(), sum.allocated);
        for (const MemoryReport& part : *parts) {
          sum.keyspace_bytes += part.keyspace_bytes;
          sum.clients += part.clients;
          sum.client_bytes += part.client_bytes;
          for (const auto& [index, tables] : part.databases) {
            sum.databases[index].keys += tables.keys;
            sum.databases[index].main_bytes += tables.main_bytes;
            sum.databases[index].expires_bytes += tables.expires_bytes;
          }
        }
        answer(sum);
      });
}

std::string Node::MemorySection(const InfoParts& parts, const Settings& settings) const {
  const MemoryReport& memory = parts.memory;
  InfoSection section("Memory");
  const auto total =
      static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  section.AddBytes("used_memory", memory.allocated);
  section.AddBytes("used_memory_rss", memory.resident);
  section.AddBytes("used_memory_peak", memory.peak_allocated);
  section.Add("used_memory_peak_perc",
              TwoPlaces(100 * Ratio(memory.allocated, memory.peak_allocated)) + "%");
  section.Add("used_memory_overhead", memory.overhead_bytes());
  section.Add("used_memory_startup", memory.startup_allocated);
  section.Add("used_memory_dataset", memory.keyspace_bytes);
  const uint64_t net = memory.allocated - std::min(memory.allocated, memory.startup_allocated);
  section.Add("used_memory_dataset_perc",
              TwoPlaces(std::min(100.0, 100 * Ratio(memory.keyspace_bytes, net))) + "%");
  section.Add("allocator_allocated", memory.allocated);
  section.Add("allocator_active", memory.active);
  section.Add("allocator_resident", memory.mapped);
  section.AddBytes("total_system_memory", total);
  const scripting::FunctionSetPtr functions = shards_.shared().scripts.functions.Get();
  uint64_t function_bytes = 0;
  for (const auto& [name, library] : functions->libraries) {
    function_bytes += name.size() + library->code.size();
  }
  const uint64_t script_bytes = shards_.shared().scripts.library.source_bytes();
  section.AddBytes("used_memory_lua", parts.sum("script_lua"));
  section.Add("used_memory_vm_eval", parts.sum("script_lua"));
  section.Add("used_memory_scripts_eval", script_bytes);
  section.Add("number_of_cached_scripts", shards_.shared().scripts.library.size());
  section.Add("number_of_functions", functions->function_count());
  section.Add("number_of_libraries", functions->libraries.size());
  section.Add("used_memory_vm_functions", parts.sum("function_lua"));
  section.AddBytes("used_memory_vm_total", parts.sum("script_lua") + parts.sum("function_lua"));
  section.Add("used_memory_functions", function_bytes);
  section.AddBytes("used_memory_scripts", script_bytes + function_bytes);
  section.AddBytes("maxmemory", static_cast<uint64_t>(settings.maxmemory));
  section.Add("maxmemory_policy", FormatValue(*FindSetting("maxmemory-policy"), settings));
  Compare(section, "allocator_frag", memory.active, memory.allocated);
  Compare(section, "allocator_rss", memory.mapped, memory.active);
  Compare(section, "rss_overhead", memory.resident, memory.mapped);
  Compare(section, "mem_fragmentation", memory.resident, memory.allocated);
  // What maxmemory is about is the keyspace alone.
  section.Add("mem_not_counted_for_evict",
              memory.allocated - std::min(memory.allocated, memory.keyspace_bytes));
  section.Add("mem_replication_backlog", 0);  // There is none, and no client is a replica.
  section.Add("mem_total_replication_buffers", 0);
  section.Add("mem_clients_slaves", 0);
  section.Add("mem_clients_normal", memory.client_bytes);
  section.Add("mem_cluster_links", parts.sum("peer_queued"));
  section.Add("mem_aof_buffer", 0);  // See aof_buffer_length.
  section.Add("mem_allocator", memory.allocator);
  section.Add("active_defrag_running", 0);
  // A database that was cleared counts as one.
  section.Add("lazyfree_pending_objects", shards_.shared().lazy_free.pending());
  section.Add("lazyfreed_objects", shards_.shared().lazy_free.freed());
  return section.text();
}

}  // namespace server
