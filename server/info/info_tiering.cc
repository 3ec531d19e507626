#include "server/info/info_tiering.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "server/shard/memory/data_budget.h"
#include "server/shard/shard.h"

namespace server {
namespace {

struct Figure {
  std::string_view name;  // In INFO. A counter's metric ends in "_total".
  bool is_counter;
  std::string_view help;
  uint64_t value;
};

std::vector<Figure> FiguresOf(const ShardGroup& group, uint64_t (Counter::*read)() const) {
  const NodeMemory& memory = group.shared().memory;
  const storage::ValueDisk& disk = *memory.value_disk;
  const auto sum = [&](Counter ShardMemory::*counter) {
    return SumOverShards(group, counter, read);
  };
  return {
      {"tiering_max_disk", false, "tiering-max-disk in bytes.", memory.tier_disk_max},
      {"tiering_disk_bytes", false, "The size of all value files.", disk.file_bytes},
      {"tiering_live_bytes", false, "The part of the value files that keys use.",
       sum(&ShardMemory::stored_bytes)},
      {"tiering_cold_keys", false, "Keys whose values are only on disk.",
       sum(&ShardMemory::cold_keys)},
      {"tiering_cold_bytes", false, "The size of those values.", sum(&ShardMemory::cold_bytes)},
      {"tiering_unwritten_bytes", false, "Values that may leave memory once they are written.",
       sum(&ShardMemory::unplaced_bytes)},
      {"tiering_unreadable_keys", false, "Keys whose values this node cannot read.",
       sum(&ShardMemory::unreadable_keys)},
      {"tiering_write_limited", false,
       "1 while tiering-max-write-rate keeps values from being written.",
       memory.tier_may_write ? 0U : 1U},
      {"tiering_disk_hits", true, "Hits in this node's partitions that needed the disk.",
       sum(&ShardMemory::disk_hits)},
      {"tiering_disk_reads", true, "Reads from value files, also for background work.", disk.reads},
      {"tiering_blocking_reads", true, "Reads that an event loop has waited for.",
       sum(&ShardMemory::blocking_reads)},
      {"tiering_read_errors", true, "Reads that have failed, or found a damaged value.",
       disk.read_errors},
      {"tiering_written_bytes", true, "Bytes written to value files.", disk.written_bytes},
  };
}

bool IsTiered(const ShardGroup& group, const Settings& settings) {
  return settings.tiering != TieringMode::kNo || group.shared().memory.value_disk->file_bytes != 0;
}

}  // namespace

std::string TieringSection(const InfoParts& parts) {
  InfoSection section("Tiering");
  section.Add("tiering_mode", NameOf(parts.caller.settings().tiering));
  if (parts.hides_sizes || !IsTiered(parts.caller.group(), parts.caller.settings()))
    return section.text();
  for (const Figure& figure : FiguresOf(parts.caller.group(), &Counter::get))
    section.Add(figure.name, figure.value);
  // Its parts are counted at different times, so this may fall, and is no metric.
  const ShardGroup& group = parts.caller.group();
  const uint64_t hits =
      group.Sum(&ShardStats::keyspace_hits) + SumOverShards(group, &ShardMemory::hits_for_peers);
  const uint64_t others =
      group.Sum(&ShardStats::forwarded_hits) + SumOverShards(group, &ShardMemory::disk_hits);
  section.Add("tiering_memory_hits", hits - std::min(hits, others));
  return section.text();
}

void AddTieringMetrics(const ShardGroup& group, const Settings& settings, http::Exposition& out) {
  if (!IsTiered(group, settings)) return;
  for (const Figure& figure : FiguresOf(group, &Counter::total)) {
    if (figure.is_counter) {
      out.Counter(std::string(figure.name) + "_total", figure.help, figure.value);
    } else {
      out.Gauge(figure.name, figure.help, static_cast<double>(figure.value));
    }
  }
}

}  // namespace server
