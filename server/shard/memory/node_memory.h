// What a node and its shards tell each other about memory. Any thread may read it.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "server/client/shard_stats.h"
#include "server/platform/io/spare_memory.h"
#include "server/shard/memory/memory_parts.h"
#include "server/shard/memory/work_pool.h"
#include "storage/tier/value_file.h"

namespace server {

// The home shard writes it; see MemoryWatch.
struct NodeMemory {
  WorkPool pool{SpareBytesBelow, AreAddressesLimited()};
  std::atomic<uint64_t> data_budget = 0;  // What maxmemory-process leaves for keys. 0: no limit.
  std::atomic<uint64_t> key_part = 0;     // The same while no write waits for room.
  std::atomic<uint64_t> resident_budget = 0;  // Values are dropped above it. It may be lower.
  std::atomic<uint64_t> work_bytes = 0;       // See MemoryShares::work_bytes.
  std::atomic<MemoryPressure> pressure = MemoryPressure::kNone;
  std::atomic<uint64_t> defrag_pass = 0;  // See DefragSchedule, also for the next.
  std::atomic<uint32_t> defrag_effort = 0;
  std::atomic<uint32_t> change_streams = 0;  // See MemoryShares::feeds_redis.
  std::atomic<uint64_t> tier_disk_max = 0;   // See TierWatch, also for the next three.
  std::atomic<uint64_t> tier_disk_room = 0;
  std::atomic<int> tier_open_files_max = 0;
  std::atomic<bool> tier_may_write = true;
  std::atomic<bool> compresses = false;            // See CompressionWatch.
  std::shared_ptr<storage::ValueDisk> value_disk;  // Set before the shards run.
  Counter defrag_ms;                               // The time during which passes were running.
  Counter current_defrag_ms;                       // The same since the last pause between passes.
};

// One shard writes it.
struct ShardMemory {
  Counter data_bytes;    // The keyspaces of its partitions.
  Counter log_bytes;     // Log entries in memory.
  Counter client_bytes;  // Updated once a second, like the next.
  Counter peer_bytes;
  Counter record_bytes;       // What must stay free for its long elements (storage::RecordMemory).
  Counter leader_work_bytes;  // The largest MemoryShares::work_bytes of its replicas' leaders.
  Counter copying;            // Partitions that write or load a checkpoint.
  Counter rebuilding;         // Partitions that have dropped their keys, and will get them back.
  Counter replaying;          // Partitions that apply their log from disk.
  Counter placed_bytes;       // See storage::TierTally, also for the next six.
  Counter unplaced_bytes;
  Counter cold_keys;
  Counter cold_bytes;
  Counter stored_bytes;
  Counter bulky_bytes;
  Counter unreadable_keys;
  Counter charged_bytes;  // Only with compression, like the next two.
  Counter loading_replicas;
  Counter dictionary_margin_bytes;  // Charged, but free: it is for a worse dictionary.
  Counter hits_for_peers;           // They are in the keyspace_hits of other nodes.
  Counter disk_hits;                // Values that were loaded for reads.
  Counter blocking_reads;
  Counter defrag_pass_done;
  Counter defrag_hits;  // Allocations that were moved.
  Counter defrag_misses;
  Counter defrag_key_hits;  // Keys of which an allocation was moved.
  Counter defrag_key_misses;
};

}  // namespace server
