// The memory section of INFO.
#include <unistd.h>

#include <algorithm>

#include "server/info/info_parts.h"
#include "server/info/memory_use.h"
#include "server/platform/config/setting_table.h"
#include "server/platform/io/process_memory.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/shard.h"

namespace server {
namespace {

double Ratio(uint64_t whole, uint64_t part) {
  return part == 0 ? 0 : static_cast<double>(whole) / static_cast<double>(part);
}

int64_t Difference(uint64_t whole, uint64_t part) {
  return static_cast<int64_t>(whole) - static_cast<int64_t>(part);
}

// Adds "<name>_ratio" and "<name>_bytes", which say how far `whole` exceeds `part`.
void Compare(InfoSection& section, const std::string& name, uint64_t whole, uint64_t part) {
  section.Add(name + "_ratio", TwoDecimals(Ratio(whole, part)));
  section.Add(name + "_bytes", Difference(whole, part));
}

void AddMaxmemory(uint64_t bytes, const Settings& settings, InfoSection& section) {
  section.AddBytes("maxmemory", bytes);
  section.Add("maxmemory_policy", FormatValue(*FindSetting("maxmemory-policy"), settings));
}

}  // namespace

std::string HumanBytes(uint64_t bytes) {
  if (bytes < 1024) return std::to_string(bytes) + "B";
  static constexpr char kUnits[] = "KMGTP";
  double value = static_cast<double>(bytes) / 1024;
  size_t unit = 0;
  for (; value >= 1024 && unit + 2 < sizeof kUnits; ++unit) value /= 1024;
  return TwoDecimals(value) + kUnits[unit];
}

std::string MemorySection(const InfoParts& parts) {
  const Settings& settings = parts.caller.settings();
  const SharedState& shared = parts.caller.group().shared();
  const MemoryReport& memory = parts.memory;
  InfoSection section("Memory");
  if (parts.hides_sizes) {
    // Job queues check the policy. The budget would tell how much memory others use.
    AddMaxmemory(static_cast<uint64_t>(settings.maxmemory), settings, section);
    return section.text();
  }
  const auto total =
      static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  section.AddBytes("used_memory", memory.allocated);
  section.AddBytes("used_memory_rss", memory.resident);
  section.AddBytes("used_memory_peak", memory.peak_allocated);
  section.Add("used_memory_peak_perc",
              TwoDecimals(100 * Ratio(memory.allocated, memory.peak_allocated)) + "%");
  section.Add("used_memory_overhead", memory.overhead_bytes());
  section.Add("used_memory_startup", memory.startup_allocated);
  section.Add("used_memory_dataset", memory.keyspace_bytes);
  const uint64_t net = memory.allocated - std::min(memory.allocated, memory.startup_allocated);
  section.Add("used_memory_dataset_perc",
              TwoDecimals(std::min(100.0, 100 * Ratio(memory.keyspace_bytes, net))) + "%");
  section.Add("allocator_allocated", memory.allocated);
  section.Add("allocator_active", memory.active);
  section.Add("allocator_resident", memory.mapped);
  section.Add("allocator_muzzy", ReadAllocatorMemory().muzzy);
  section.AddBytes("total_system_memory", total);
  const scripting::FunctionSetPtr functions = shared.scripts.functions.Get();
  uint64_t function_bytes = 0;
  for (const auto& [name, library] : functions->libraries) {
    function_bytes += name.size() + library->code.size();
  }
  const uint64_t script_bytes = shared.scripts.library.source_bytes();
  section.AddBytes("used_memory_lua", parts.Sum(&ShardInfo::script_lua_bytes));
  section.Add("used_memory_vm_eval", parts.Sum(&ShardInfo::script_lua_bytes));
  section.Add("used_memory_scripts_eval", script_bytes);
  section.Add("number_of_cached_scripts", shared.scripts.library.size());
  section.Add("number_of_functions", functions->function_count());
  section.Add("number_of_libraries", functions->libraries.size());
  section.Add("used_memory_vm_functions", parts.Sum(&ShardInfo::function_lua_bytes));
  section.AddBytes("used_memory_vm_total", parts.Sum(&ShardInfo::script_lua_bytes) +
                                               parts.Sum(&ShardInfo::function_lua_bytes));
  section.Add("used_memory_functions", function_bytes);
  section.AddBytes("used_memory_scripts", script_bytes + function_bytes);
  // Monitors divide used_memory by it, so it must be the limit that applies.
  AddMaxmemory(DataBudget(parts.caller.group(), settings), settings, section);
  Compare(section, "allocator_frag", memory.active, memory.allocated);
  Compare(section, "allocator_rss", memory.mapped, memory.active);
  Compare(section, "rss_overhead", memory.resident, memory.mapped);
  Compare(section, "mem_fragmentation", memory.resident, memory.allocated);
  // maxmemory limits only the keyspace.
  section.Add("mem_not_counted_for_evict",
              memory.allocated - std::min(memory.allocated, memory.keyspace_bytes));
  // Replicas share the backlog, and have no buffers of their own.
  section.Add("mem_replication_backlog", parts.home.replication.backlog_memory_bytes);
  section.Add("mem_total_replication_buffers", parts.home.replication.backlog_memory_bytes);
  section.Add("mem_replica_full_sync_buffer", 0);  // The master holds the changes meanwhile.
  section.Add("mem_clients_slaves", 0);
  section.Add("mem_clients_normal", memory.client_bytes);
  section.Add("mem_cluster_links", parts.Sum(&ShardInfo::peer_queued_bytes));
  section.Add("mem_aof_buffer", 0);  // See aof_buffer_length.
  section.Add("mem_allocator", memory.allocator);
  section.Add("mem_overhead_db_hashtable_rehashing", 0);  // A table grows without a second one.
  section.Add("active_defrag_running", shared.memory.defrag_effort.load());
  // A database that was cleared counts as one object.
  section.Add("lazyfree_pending_objects", shared.lazy_free.pending());
  section.Add("lazyfreed_objects", shared.lazy_free.freed());
  AddProcessMemory(parts, section);
  return section.text();
}

}  // namespace server
