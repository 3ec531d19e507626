#include "server/shard/peers/count_exchange.h"

#include <optional>
#include <utility>

#include "server/commands/observing/auditing.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr size_t kRecordsMax = 1024;  // Of one kind in a frame.

}  // namespace

void CountExchange::OnRan(const Request& request, uint64_t ticks, bool is_nested) {
  // About 20 µs. A shorter command costs its own node about as much, and finding its client too.
  constexpr uint64_t kNotableTicks = 50'000;
  const Command& command = *request.command;
  const Caller& caller = request.caller;
  if (IsInternal(command)) return;
  CommandStats& stats = shard_.command_stats();
  RemoteCounts* remote = caller.counted_by != raft::kNobody ? &unsent_[caller.counted_by] : nullptr;
  // A combined transaction serves several clients, and names none.
  if (!is_nested && (caller.client != 0 || caller.any_slot)) {
    if (remote != nullptr) remote->Of(command).ns += stats.RoughNsOf(ticks);
    if (!caller.remote) stats.AddTime(command, ticks);
  }
  // A transaction of this node may have run within its session's own time.
  if (ticks >= kNotableTicks && caller.client != 0 && (!is_nested || remote != nullptr))
    OnBusy(caller, stats.RoughNsOf(ticks));
  const uint64_t ns = stats.timer().SlowNsOf(ticks);
  if (!stats.timer().IsSlow(ns)) [[likely]]
    return;
  RemoteCounts::Slow slow{&command, caller.client, ns, LoggedArgs(command, request.args)};
  if (remote == nullptr) return LogSlow(std::move(slow));
  slow.client = RemoteClientId(caller.counted_by, caller.client);
  if (remote->slow.size() == kRecordsMax) Flush(caller.counted_by);
  remote->slow.push_back(std::move(slow));
}

void CountExchange::BeginCall(raft::NodeId node) {
  shard_.command_stats().BeginRemote(unsent_[node]);
}

void CountExchange::EndCall(const PartitionCall& call, std::string_view reply,
                            const BlockRequest* block) {
  if (call.pipeline && reply.starts_with('*')) reply.remove_prefix(reply.find('\n') + 1);
  const bool is_script = call.pipeline || (!call.transaction && call.has_script());
  shard_.command_stats().EndRemote(is_script ? reply : std::string_view());

  const bool begins_to_wait = block != nullptr && !block->keys.empty() && block->changed == nullptr;
  if (!begins_to_wait) return;
  // Of the internal commands, only those of HTTP wait for a client of their own.
  if (IsInternal(*call.strictest()) && call.strictest()->granted_as.empty()) return;
  const raft::NodeId node = call.caller.counted_by;
  unsent_[node].blocked.push_back(
      {RemoteClientId(node, call.caller.client), block->timeout_ms != 0});
  Flush(node);
}

void CountExchange::AddLookups(raft::NodeId node, uint64_t hits, uint64_t misses) {
  RemoteCounts& counts = unsent_[node];
  shard_.maintenance().gauges().hits_for_peers.Add(hits);
  counts.hits += hits;
  counts.misses += misses;
}

// The counts are lost if the link is down.
void CountExchange::Flush(raft::NodeId node) {
  const auto found = unsent_.find(node);
  if (found == unsent_.end() || found->second.empty()) return;
  bytes_.clear();
  Encode(found->second, bytes_);
  found->second.Clear();
  shard_.peers().Send(node, PeerFrame::kCounts, bytes_);
}

// INFO adds up all shards, so the counts stay on the one that has read the frame.
void CountExchange::OnFrame(std::string_view payload) {
  if (!Decode(payload, received_)) return;
  shard_.command_stats().Add(received_);
  for (RemoteCounts::Slow& slow : received_.slow) LogSlow(std::move(slow));
  for (const RemoteCounts::Blocked& blocked : received_.blocked) MarkBlocked(blocked);
  for (const RemoteCounts::Busy& busy : received_.busy) AddBusy(busy);
  for (NestedAudit& audit : received_.audits) Audit(std::move(audit));
}

void CountExchange::WithClient(uint64_t client, SessionTask task) {
  const std::optional<ClientAddress> address = shard_.clients().AddressOf(client);
  if (!address) return task(shard_, nullptr);
  auto run = [connection = address->connection, task = std::move(task)](Shard& shard) {
    task(shard, shard.clients().Find(connection));
  };
  shard_.group().On(address->shard, std::move(run));
}

void CountExchange::LogSlow(RemoteCounts::Slow slow) {
  const uint64_t client = slow.client;
  WithClient(client, [slow = std::move(slow)](Shard& shard, const Session* session) {
    shard.command_stats().OnSlowCommand(*slow.command, slow.args, slow.ns, session);
  });
}

// It arrives before the command's reply, so it cannot be taken for that of a later command.
void CountExchange::MarkBlocked(RemoteCounts::Blocked blocked) {
  WithClient(blocked.client, [blocked](Shard&, const Session* session) {
    if (session != nullptr && session->key_wait)
      session->key_wait->CountAtSession(blocked.has_timeout);
  });
}

void CountExchange::OnBusy(const Caller& caller, uint64_t ns) {
  if (caller.counted_by == raft::kNobody) return AddBusy({caller.client, ns});
  if (Speaks040(shard_.state())) return;
  unsent_[caller.counted_by].busy.push_back({RemoteClientId(caller.counted_by, caller.client), ns});
}

void CountExchange::AddBusy(RemoteCounts::Busy busy) {
  WithClient(busy.client, [busy](Shard&, Session* session) {
    if (session != nullptr) session->info.busy_ns += busy.ns;
  });
}

void CountExchange::OnAudited(NestedAudit audit) {
  const raft::NodeId node = audit.counted_by;
  if (node == raft::kNobody || Speaks040(shard_.state())) return Audit(std::move(audit));
  audit.client = RemoteClientId(node, audit.client);
  std::vector<NestedAudit>& unsent = unsent_[node].audits;
  if (unsent.size() == kRecordsMax) Flush(node);
  unsent.push_back(std::move(audit));
}

void CountExchange::Audit(NestedAudit audit) {
  const uint64_t client = audit.client;
  WithClient(client, [audit = std::move(audit)](Shard& shard, const Session* session) {
    const std::vector<std::string_view> args(std::from_range, audit.args);
    AuditEntry entry = commands::AuditEntryOf(shard.state(), session, *audit.command, args);
    entry.database = static_cast<uint64_t>(audit.database);
    entry.outcome = AuditOutcomeOf(audit.error);
    entry.moment = audit.moment;
    shard.state().counters.audit.Add(std::move(entry));
  });
}

}  // namespace server
