#include "server/info/memory_use.h"

#include <algorithm>
#include <array>

#include "server/info/info_compression.h"
#include "server/info/info_tiering.h"
#include "server/platform/io/container_account.h"
#include "server/platform/io/process_memory.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/shard.h"

namespace server {
namespace {

struct CountedBytes {
  uint64_t data;
  uint64_t clients;
  uint64_t peers;
};

struct MemoryUse {
  std::string_view name;
  uint64_t bytes;
};

// The uses add up to the resident memory, unless buffers have pages that were never touched.
std::array<MemoryUse, 8> MemoryUses(const ShardGroup& group, const CountedBytes& counted) {
  const auto less = [](uint64_t whole, uint64_t part) { return whole - std::min(whole, part); };
  const AllocatorMemory allocator = ReadAllocatorMemory();
  const uint64_t log = SumOverShards(group, &ShardMemory::log_bytes);
  const uint64_t known = counted.data + log + counted.clients + counted.peers;
  return {{{"data", counted.data},
           {"log", log},
           {"clients", counted.clients},
           {"peers", counted.peers},
           // Checkpoints and snapshots in progress, RocksDB, scripts, and fixed structures.
           {"other", less(allocator.allocated, known)},
           {"fragmentation", less(allocator.active, allocator.allocated)},
           {"unpurged", allocator.dirty},
           // Code, stacks and the allocator's metadata.
           {"program", less(ResidentBytes(), allocator.active + allocator.dirty)}}};
}

}  // namespace

void AddProcessMemory(const InfoParts& parts, InfoSection& section) {
  const Settings& settings = parts.caller.settings();
  const ShardGroup& group = parts.caller.group();
  section.AddBytes("maxmemory_process", settings.process_bytes_max());
  const bool has_pool = settings.process_bytes_max() != 0;
  section.AddBytes("maxmemory_work", has_pool ? MemoryPartsOf(settings).pool : 0);
  section.AddBytes("maxmemory_request", has_pool ? MemoryPartsOf(settings).request_max() : 0);
  section.AddBytes("maxmemory_data", DataBudget(group, settings));
  const WorkPool::Totals reserved = group.shared().memory.pool.totals();
  section.Add("memory_reserved", reserved.held);
  section.Add("memory_for_long_elements", MostOverShards(group, &ShardMemory::record_bytes));
  section.Add("memory_refusals", reserved.refusals);
  const CountedBytes counted{.data = parts.memory.keyspace_bytes,
                             .clients = parts.memory.client_bytes,
                             .peers = parts.Sum(&ShardInfo::peer_queued_bytes)};
  for (const MemoryUse& use : MemoryUses(group, counted))
    section.Add("process_memory_" + std::string(use.name), use.bytes);
  const ContainerAccount container = RecentContainerAccount();
  section.Add("container_memory_sockets", container.socket_bytes);
  section.Add("container_memory_files", container.file_bytes);
  section.Add("container_memory_kernel", container.kernel_bytes);
  section.Add("container_memory_other_processes", container.other_process_bytes);
  section.Add("container_memory_charged", container.ChargeAgainst(settings.process_bytes_max()));
}

void AddDefragStats(const InfoParts& parts, InfoSection& section) {
  const ShardGroup& group = parts.caller.group();
  section.Add("active_defrag_hits", SumOverShards(group, &ShardMemory::defrag_hits));
  section.Add("active_defrag_misses", SumOverShards(group, &ShardMemory::defrag_misses));
  section.Add("active_defrag_key_hits", SumOverShards(group, &ShardMemory::defrag_key_hits));
  section.Add("active_defrag_key_misses", SumOverShards(group, &ShardMemory::defrag_key_misses));
  section.Add("total_active_defrag_time", group.shared().memory.defrag_ms.get());
  section.Add("current_active_defrag_time", group.shared().memory.current_defrag_ms.get());
}

void AddMemoryMetrics(const ShardGroup& group, const Settings& settings, http::Exposition& out) {
  out.Gauge("memory_process_max_bytes", "maxmemory-process; 0 is no limit.",
            static_cast<double>(settings.process_bytes_max()));
  out.Gauge("memory_data_max_bytes",
            "The lower of maxmemory and what maxmemory-process leaves for keys; 0 is no limit.",
            static_cast<double>(DataBudget(group, settings)));
  out.Begin(http::Exposition::Type::kGauge, "memory_use_bytes", "Resident memory by its use.");
  const CountedBytes counted{.data = SumOverShards(group, &ShardMemory::data_bytes),
                             .clients = SumOverShards(group, &ShardMemory::client_bytes),
                             .peers = SumOverShards(group, &ShardMemory::peer_bytes)};
  for (const MemoryUse& use : MemoryUses(group, counted))
    out.Sample(use.bytes, {{"use", use.name}});
  const WorkPool::Totals reserved = group.shared().memory.pool.totals();
  out.Gauge("memory_reserved_bytes", "Memory reserved for large requests, replies and other work.",
            static_cast<double>(reserved.held));
  out.Counter("memory_refusals_total", "Reservations that were refused.", reserved.refusals);
  out.Counter("defrag_moves_total", "Allocations that defragmentation has moved.",
              SumOverShards(group, &ShardMemory::defrag_hits, &Counter::total));
  AddCompressionMetrics(group, settings, out);
  AddTieringMetrics(group, settings, out);
}

}  // namespace server
