#include "tests/simulation/cluster/traffic_watch.h"

#include <algorithm>
#include <utility>

#include "tests/simulation/memory_store.h"
#include "tests/simulation/simulated_disk.h"

namespace sim {

void TrafficWatch::OnFlushed(NodeMachine& node, WatchedReplica& replica) {
  const server::PartitionHost& host = *replica.host;
  PartitionUse& use = partitions_[host.id()];
  use.bytes_max = std::max<uint64_t>(use.bytes_max, host.keyspace().full_bytes());
  const std::tuple state(node.incarnation(), ReplicaIdOf(host), host.core().term(),
                         host.state().slot_record().epoch);
  if (std::exchange(use.seen[node.seat()], state) != state) ++use.changes;
}

void TrafficWatch::Check() const {
  uint64_t faults = 0;
  for (const auto& [name, count] : cluster_.tally.sums)
    faults += name.starts_with("faults: ") ? count : 0;
  uint64_t copied = 0;
  uint64_t changes = 0;
  uint64_t largest = 0;
  for (const auto& [id, use] : partitions_) {
    copied += use.bytes_max * (use.changes + faults);
    changes += use.changes;
    largest = std::max(largest, use.bytes_max);
  }
  uint64_t written = 0;
  uint64_t saved = 0;
  for (const auto& node : cluster_.nodes()) {
    written += node->disk().counts().bytes_written;
    saved += node->store().bytes_written();
  }
  const Plan& plan = cluster_.plan;
  const auto seconds = static_cast<uint64_t>(cluster_.now() / kSecond);
  // The factors are about four times the most that sound runs need. Every node talks to every
  // other, and workloads may save or back up the data about once a second.
  const uint64_t work = (1 << 20) + 10 * plan.nodes * cluster_.network.client_bytes() + copied;
  const uint64_t upkeep = 4000 * changes + seconds * (8000 + 500 * partitions_.size());
  const uint64_t saves = seconds * plan.nodes * (4000 + largest);
  Compare("sent", cluster_.network.peer_bytes(), work + plan.nodes * plan.nodes * upkeep);
  Compare("written to files", written, work + saves + 16'000 * changes);
  Compare("written to checkpoints", saved,
          work + saves + largest * (written / plan.limits.checkpoint_log_bytes));
}

void TrafficWatch::Compare(const std::string& what, uint64_t bytes, uint64_t allowed) const {
  cluster_.Peak("bytes: % of the allowance " + what, 100 * bytes / allowed);
  if (bytes <= allowed) return;
  cluster_.Violation("out of proportion: " + std::to_string(bytes) + " bytes are " + what +
                     ", and the work justifies " + std::to_string(allowed));
}

}  // namespace sim
