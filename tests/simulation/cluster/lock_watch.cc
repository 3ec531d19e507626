#include "tests/simulation/cluster/lock_watch.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/field_codec.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/log_readers.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/execution/stream_record.h"

namespace sim {
namespace {

const auto& HoldersOf(const WatchedReplica& replica) {
  return replica.host->deferred().participant().locks().holders();
}

std::string Where(const NodeMachine& node, uint32_t partition) {
  return " in partition " + std::to_string(partition) + " on node " + std::to_string(node.seat());
}

}  // namespace

bool LockWatch::OnStep(const Step& step) {
  using Kind = server::StepRequest::Kind;
  if (!server::commands::IsTransactionStep(*step.command.command)) return true;
  const auto request = server::StepRequestOf(*step.command.call);
  if (request->kind == Kind::kLock || request->kind == Kind::kLockAndPrepare)
    coordinators_[request->id.coordinator] = step.node.seat();
  if (request->kind == Kind::kCommitIf) world_.Count("transactions: conditional decisions");
  if (request->kind == Kind::kWithdraw) world_.Count("transactions: withdrawals");
  if (request->kind == Kind::kVerify) world_.Count("transactions: verified participants");
  return true;
}

void LockWatch::OnEnded(NodeMachine& node) {
  for (const auto& [coordinator, seat] : coordinators_) {
    if (seat == node.seat()) ended_.try_emplace(coordinator, world_.now());
  }
}

bool LockWatch::Leads(const NodeMachine& node, uint32_t partition) {
  const WatchedReplica* replica = node.replica(partition);
  return replica != nullptr && !node.paused() && !node.has_disk_fault() &&
         replica->host->partition().serving() &&
         replica->host->replica().HasReadLease(node.clock().monotonic_ms());
}

bool LockWatch::ReachesLeader(const NodeMachine& from, uint32_t partition) const {
  return std::ranges::any_of(nodes_, [&](const auto& to) {
    return Leads(*to, partition) && !world_.network.IsCut(from.seat(), to->seat()) &&
           !world_.network.IsCut(to->seat(), from.seat());
  });
}

void LockWatch::Sample() {
  if (ended_.empty()) return;
  for (const auto& node : nodes_) {
    for (const auto& [partition, replica] : node->replicas()) {
      for (const auto& [id, holder] : HoldersOf(replica)) {
        const auto ended = ended_.find(id.coordinator);
        if (ended == ended_.end() || !Leads(*node, partition)) continue;
        // A delayed step may take locks after its coordinator's end.
        const auto age_ms = static_cast<Time>(node->clock().monotonic_ms() - holder.since_ms);
        const Time orphaned = world_.now() - ended->second;
        const auto [entry, is_new] = with_leaders_.try_emplace({id, partition});
        if (!holder.decider || ReachesLeader(*node, *holder.decider)) entry->second += kSampleEvery;
        const Time held = holder.decider ? orphaned : std::min(orphaned, age_ms * kMillisecond);
        if (is_new) world_.Count("locks: without owner");
        world_.Peak("locks: ms without owner", static_cast<uint64_t>(held / kMillisecond));
        world_.Peak("locks: ms while their partitions had connected leaders",
                    static_cast<uint64_t>(entry->second / kMillisecond));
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
      const auto lasting = std::ranges::count_if(
          std::array{server::kSlotRecordKey, server::kReadersKey, server::kStandbyKey,
                     server::kStreamsKey},
          [&](std::string_view key) { return ledger.Find(own.keyspace().Hash(key)) != nullptr; });
      if (own.serving() && std::cmp_greater(ledger.size(), lasting))
        return "a ledger record" + Where(*node, partition);
    }
  }
  return "";
}

}  // namespace sim
