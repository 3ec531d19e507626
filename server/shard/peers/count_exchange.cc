#include "server/shard/peers/count_exchange.h"

#include <optional>
#include <utility>

#include "server/shard/shard.h"

namespace server {

void CountExchange::OnRan(const Request& request, uint64_t ticks, bool is_nested) {
  constexpr size_t kSlowMax = 1024;  // Per frame.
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
  const uint64_t ns = stats.timer().SlowNsOf(ticks);
  if (!stats.timer().IsSlow(ns)) [[likely]]
    return;
  RemoteCounts::Slow slow{&command, caller.client, ns, LoggedArgs(command, request.args)};
  if (remote == nullptr) return LogSlow(std::move(slow));
  slow.client = RemoteClientId(caller.counted_by, caller.client);
  if (remote->slow.size() == kSlowMax) Flush(caller.counted_by);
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
}

// The client's shard knows its name and address.
void CountExchange::LogSlow(RemoteCounts::Slow slow) {
  const std::optional<ClientAddress> client = shard_.clients().AddressOf(slow.client);
  auto log = [client, slow = std::move(slow)](Shard& shard) {
    shard.command_stats().OnSlowCommand(
        *slow.command, slow.args, slow.ns,
        client ? shard.clients().Find(client->connection) : nullptr);
  };
  if (!client || client->shard == shard_.index()) return log(shard_);
  shard_.group().On(client->shard, std::move(log));
}

// It arrives before the command's reply, so it cannot be taken for that of a later command.
void CountExchange::MarkBlocked(RemoteCounts::Blocked blocked) {
  const std::optional<ClientAddress> client = shard_.clients().AddressOf(blocked.client);
  if (!client) return;
  const auto mark = [connection = client->connection, blocked](Shard& shard) {
    const ClientSession* session = shard.clients().Find(connection);
    if (session != nullptr && session->key_wait)
      session->key_wait->CountAtSession(blocked.has_timeout);
  };
  client->shard == shard_.index() ? mark(shard_) : shard_.group().On(client->shard, mark);
}

}  // namespace server
