#include "server/shard/defrag_cycle.h"

#include <algorithm>
#include <utility>

#include "server/platform/io/process_memory.h"

namespace server {

void DefragCycle::Tick() {
  constexpr uint64_t kPauseNsMax = 10'000'000;
  constexpr uint64_t kSliceNsMax = 20'000'000;
  const NodeMemory& node = loop_.shared().memory;
  const uint64_t pass = node.defrag_pass;
  const uint64_t effort = node.defrag_effort;
  if (effort == 0) return remaining_.clear();
  if (std::exchange(pass_, pass) != pass) {
    remaining_.clear();
    walk_ = {};
    for (const auto& host : hosts_.all()) remaining_.push_back(host->id());
  }
  if (running()) {
    const uint64_t now_ns = ReadMonotonicNs();
    const uint64_t pause_ns = std::min(now_ns - paused_ns_, kPauseNsMax);
    RunSlice(now_ns + std::min(pause_ns * effort / (100 - effort), kSliceNsMax));
    paused_ns_ = ReadMonotonicNs();
  }
  if (!running()) gauges_.defrag_pass_done.Set(pass_);
}

void DefragCycle::RunSlice(uint64_t deadline_ns) {
  const SparseSlabs slabs;
  const auto is_sparse = [&slabs](const void* allocation) { return slabs.Contain(allocation); };
  storage::Mover mover(is_sparse);
  do {
    PartitionHost* host = hosts_.FindStarted(remaining_.back());
    if (host != nullptr && walk_.Step(host->keyspace(), mover)) continue;
    remaining_.pop_back();
    walk_ = {};
  } while (running() && ReadMonotonicNs() < deadline_ns);
  const storage::Mover::Counts& counts = mover.counts();
  gauges_.defrag_hits.Add(counts.hits);
  gauges_.defrag_misses.Add(counts.misses);
  gauges_.defrag_key_hits.Add(counts.key_hits);
  gauges_.defrag_key_misses.Add(counts.key_misses);
}

}  // namespace server
