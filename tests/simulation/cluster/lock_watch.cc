#include "tests/simulation/cluster/lock_watch.h"

#include <algorithm>

namespace sim {
namespace {

const auto& HoldersOf(const SimReplica& replica) {
  return replica.host->deferred().participant().locks().holders();
}

std::string Where(const SimNode& node, uint32_t partition) {
  return " in partition " + std::to_string(partition) + " on node " + std::to_string(node.seat());
}

}  // namespace

OrphanedLocks& OrphanedLocks::operator+=(const OrphanedLocks& other) {
  count += other.count;
  longest = std::max(longest, other.longest);
  longest_with_leaders = std::max(longest_with_leaders, other.longest_with_leaders);
  return *this;
}

bool LockWatch::Leads(const SimNode& node, uint32_t partition) {
  const SimReplica* replica = node.replica(partition);
  return replica != nullptr && !node.paused() && !node.has_disk_fault() &&
         replica->host->partition().serving() &&
         replica->host->replica().HasReadLease(node.clock().monotonic_ms());
}

bool LockWatch::ReachesLeader(const SimNode& from, uint32_t partition) const {
  return std::ranges::any_of(nodes_, [&](const auto& to) {
    return Leads(*to, partition) && !network_.IsCut(from.seat(), to->seat()) &&
           !network_.IsCut(to->seat(), from.seat());
  });
}

void LockWatch::Sample(Time now) {
  if (ended_.empty()) return;
  for (const auto& node : nodes_) {
    for (const auto& [partition, replica] : node->replicas()) {
      for (const auto& [id, holder] : HoldersOf(replica)) {
        const auto ended = ended_.find(id.coordinator / SimServer::kShardsMax);
        if (ended == ended_.end() || !Leads(*node, partition)) continue;
        // A delayed step may take locks after its coordinator's end.
        const auto age_ms = static_cast<Time>(node->clock().monotonic_ms() - holder.since_ms);
        const Time orphaned = now - ended->second;
        const auto [entry, is_new] = with_leaders_.try_emplace({id, partition});
        if (!holder.decider || ReachesLeader(*node, *holder.decider)) entry->second += kSampleEvery;
        orphaned_ +=
            {is_new ? 1U : 0U,
             holder.decider ? orphaned : std::min(orphaned, age_ms * kMillisecond), entry->second};
      }
    }
  }
}

std::string LockWatch::AnyLock() const {
  for (const auto& node : nodes_) {
    for (const auto& [partition, replica] : node->replicas()) {
      if (HoldersOf(replica).empty()) continue;
      const bool prepared = HoldersOf(replica).begin()->second.decider.has_value();
      return (prepared ? "a prepared lock" : "a lock") + Where(*node, partition);
    }
  }
  return "";
}

std::string LockWatch::AnyRecord() const {
  for (const auto& node : nodes_) {
    for (const auto& [partition, replica] : node->replicas()) {
      const server::Partition& own = replica.host->partition();
      const storage::Database& ledger = own.keyspace().database(storage::kLedgerDatabase);
      const bool has_slot_record =
          ledger.Find(own.keyspace().Hash(server::kSlotRecordKey)) != nullptr;
      if (own.serving() && ledger.size() > (has_slot_record ? 1U : 0U))
        return "a ledger record" + Where(*node, partition);
    }
  }
  return "";
}

}  // namespace sim
