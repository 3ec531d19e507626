#include "server/shard/memory/defrag_cycle.h"

#include <functional>
#include <utility>

#include "base/clock.h"
#include "server/platform/io/process_memory.h"

namespace server {

DefragCycle::DefragCycle(ShardLoop& loop, HostTable& hosts, ShardMemory& gauges)
    : loop_(loop), hosts_(hosts), gauges_(gauges) {
  loop.background().SetStep(BackgroundTask::kDefrag, std::bind_front(&DefragCycle::Step, this));
}

void DefragCycle::Tick() {
  const NodeMemory& node = loop_.shared().memory;
  const uint64_t pass = node.defrag_pass;
  const uint64_t effort = node.defrag_effort;
  if (effort == 0) return remaining_.clear();
  if (std::exchange(pass_, pass) != pass) {
    remaining_.clear();
    walk_ = {};
    for (const auto& host : hosts_.all()) remaining_.push_back(host->id());
  }
  if (!running()) return gauges_.defrag_pass_done.Set(pass_);
  loop_.background().SetPercent(BackgroundTask::kDefrag, effort);
  loop_.background().Wake(BackgroundTask::kDefrag);
}

bool DefragCycle::Step(uint64_t deadline_ns) {
  if (!running()) return false;  // The pass was cancelled.
  const SparseSlabs slabs;
  const auto is_sparse = [&slabs](const void* allocation) { return slabs.Contain(allocation); };
  storage::Mover mover(is_sparse);
  do {
    PartitionHost* host = hosts_.FindStarted(remaining_.back());
    if (host != nullptr && walk_.Step(host->keyspace(), mover)) continue;
    remaining_.pop_back();
    walk_ = {};
  } while (running() && base::ReadMonotonicNs() < deadline_ns);
  const storage::Mover::Counts& counts = mover.counts();
  gauges_.defrag_hits.Add(counts.hits);
  gauges_.defrag_misses.Add(counts.misses);
  gauges_.defrag_key_hits.Add(counts.key_hits);
  gauges_.defrag_key_misses.Add(counts.key_misses);
  if (!running()) gauges_.defrag_pass_done.Set(pass_);
  return running();
}

}  // namespace server
