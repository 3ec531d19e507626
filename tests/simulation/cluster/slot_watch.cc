#include "tests/simulation/cluster/slot_watch.h"

#include <algorithm>
#include <utility>

#include "server/partition/host/host_table.h"
#include "tests/simulation/cluster/peeked_digest.h"

namespace sim {
namespace {

std::string NameOfReplica(const NodeMachine& node, uint32_t partition) {
  return "partition " + std::to_string(partition) + " on node " + std::to_string(node.seat());
}

std::string DescribeRecord(const server::PartitionState& state) {
  const server::SlotRecord& record = state.slot_record();
  return "epoch " + std::to_string(record.epoch) + " in its log and " +
         std::to_string(state.map().EpochOf(state.id())) + " in its map, foreign slots '" +
         record.foreign + "', arriving " + std::to_string(record.arriving) + ", chunks " +
         std::to_string(record.chunks) + (record.adopting ? ", adopting" : "");
}

}  // namespace

// A deposed leader may not know it yet, but it can neither read nor commit.
bool SlotWatch::ServesSlots(const WatchedReplica& replica) const {
  const server::PartitionState& state = replica.host->state();
  if (!server::HasSlots(*replica.host) || !state.serving() || !state.in_step()) return false;
  if (!state.IsLeader()) return false;  // It was deposed since its last flush.
  const auto newest = newest_terms_.find(replica.group);
  return newest != newest_terms_.end() && newest->second == state.term();
}

std::string SlotWatch::AfterFlush(const NodeMachine& node, WatchedReplica& replica) {
  const server::PartitionState& state = replica.host->state();
  if (!server::HasSlots(*replica.host) || !state.serving()) return "";
  raft::Term& newest = newest_terms_[replica.group];
  newest = std::max(newest, state.term());
  NoteArrivals(replica);
  if (!ServesSlots(replica)) return "";
  const std::pair serves(state.term(), state.slot_record().epoch);
  if (std::exchange(replica.checked_slots, serves) == serves) return "";
  return FindSecondOwner(node, replica);
}

std::string SlotWatch::FindSecondOwner(const NodeMachine& node,
                                       const WatchedReplica& replica) const {
  const uint32_t partition = replica.host->id();
  const discovery::SlotSet& own = replica.host->state().map().SlotsOf(partition);
  for (const auto& other_node : nodes_) {
    for (const auto& [id, other] : other_node->replicas()) {
      if (id == partition || !ServesSlots(other)) continue;
      const discovery::SlotSet both =
          own.Without(own.Without(other.host->state().map().SlotsOf(id)));
      if (both.empty()) continue;
      return "two owners: " + NameOfReplica(node, partition) + " and " +
             NameOfReplica(*other_node, id) + " serve slots " + both.ToString();
    }
  }
  return "";
}

// Covers no record of the ledger, whatever its name. Nothing is known once a value is damaged.
storage::KeyspaceDigest SlotWatch::DigestOfKeys(const server::PartitionHost& host,
                                                const discovery::KeySet& keys) {
  const auto node = std::ranges::find_if(nodes_, [&](const auto& each) {
    return each->replica(host.id()) != nullptr && each->replica(host.id())->host == &host;
  });
  const auto is_counted = [&keys](std::string_view key) { return keys.ContainsKey(key); };
  const auto digest = PeekDigest((*node)->disk(), host.keyspace(),
                                 base::FunctionRef<bool(std::string_view)>(is_counted));
  has_met_damage_ = has_met_damage_ || !digest;
  return digest.value_or(storage::KeyspaceDigest());
}

void SlotWatch::NoteArrivals(WatchedReplica& replica) {
  const server::SlotRecord& record = replica.host->state().slot_record();
  if (record.arriving == 0) return;
  world_.Count("moves: attempts", attempts_.insert(record.attempt).second ? 1 : 0);
  const std::pair chunk(record.attempt, record.chunks);
  if (!record.complete || std::exchange(replica.checked_chunk, chunk) == chunk) return;
  arrivals_[record.arriving].push_back(DigestOfKeys(*replica.host, record.foreign_keys()));
}

// The first report of a move comes from its source, before any key of it is deleted.
std::string SlotWatch::OnDecided(const server::PartitionHost& source, discovery::SlotEpoch epoch) {
  if (!decided_.insert(epoch).second) return "";
  const discovery::PartitionMap& map = source.state().map();
  const discovery::SlotMove* move = map.MoveOf(source.id());
  const std::string name = "move " + std::to_string(epoch);
  if (move == nullptr || move->epoch != epoch || move->from != source.id())
    return name + " is reported by partition " + std::to_string(source.id()) + ", not its source";
  const storage::KeyspaceDigest left = DigestOfKeys(source, map.LeavingKeys(*move));
  world_.Count("moves: decided");
  world_.Count("moves: splits", map.SlotsOf(move->to).empty() ? 1 : 0);
  world_.Count("moves: merges", map.SlotsOf(move->from) == move->slots ? 1 : 0);
  world_.Count("moves: regroupings", move->home ? 1 : 0);
  world_.Count("moves: keys", left.keys);
  std::vector<storage::KeyspaceDigest> arrived = std::exchange(arrivals_[epoch], {});
  // A sole voter may answer the last chunk before its next flush.
  for (const auto& node : nodes_) {
    if (!node->Leads(move->to)) continue;
    const server::PartitionState& target = node->replica(move->to)->host->state();
    if (target.slot_record().arriving == epoch && target.slot_record().complete)
      arrived.push_back(DigestOfKeys(*node->replica(move->to)->host, map.ArrivingKeys(*move)));
  }
  if (has_met_damage_ || std::ranges::find(arrived, left) != arrived.end()) return "";
  return "a lost change: " + name + " takes " + std::to_string(left.keys) +
         " keys from partition " + std::to_string(move->from) + ", and partition " +
         std::to_string(move->to) +
         (arrived.empty() ? " has not received the last chunk"
                          : " has " + std::to_string(arrived.back().keys) + " that differ");
}

std::string SlotWatch::CheckKeys(const WatchedReplica& replica) {
  const server::PartitionState& state = replica.host->state();
  if (!server::HasSlots(*replica.host) || !replica.host->partition().started() ||
      state.replica().rebuilding())
    return "";
  const std::string name = "partition " + std::to_string(state.id());
  const storage::Keyspace& keyspace = state.keyspace();
  for (const int index : keyspace.databases_in_use()) {
    const storage::Database& database = keyspace.database(index);
    storage::KeyTally foreign;
    std::string stray;
    database.Scan(0, SIZE_MAX, [&](const storage::ItemHead& item) {
      if (!keyspace.IsForeign(item.key())) {
        if (state.in_step() && state.map().OwnerOf(item.key()) != state.id()) stray = item.key();
      } else if (!item.hidden()) {
        foreign.Add({.keys = 1, .expiring = item.expires() ? 1U : 0U});
      }
    });
    if (!stray.empty()) return name + " shows the key " + stray + ", which it does not own";
    if (foreign.keys != database.foreign().keys ||
        foreign.expiring != database.foreign().expiring) {
      return name + " has " + std::to_string(foreign.keys) + " foreign keys, " +
             std::to_string(foreign.expiring) + " of them expiring, and counts " +
             std::to_string(database.foreign().keys) + " and " +
             std::to_string(database.foreign().expiring);
    }
  }
  return "";
}

std::string SlotWatch::WhatMoves(const discovery::PartitionMap& map) const {
  discovery::SlotSet unserved = discovery::SlotSet::All();
  std::string text;
  for (const discovery::SlotMove& move : map.moves()) {
    text += "\n  move " + std::to_string(move.epoch) + " from " + std::to_string(move.from) +
            " to " + std::to_string(move.to) + " is not complete";
  }
  for (const auto& node : nodes_) {
    for (const auto& [id, replica] : node->replicas()) {
      const server::PartitionState& state = replica.host->state();
      if (server::HasSlots(*replica.host) && state.serving() && state.in_step())
        unserved = unserved.Without(replica.host->state().map().SlotsOf(id));
      if (!server::HasSlots(*replica.host)) continue;
      if (id >= map.groups()) {
        text += "\n  " + NameOfReplica(*node, id) + " is retired";
      } else if (replica.host->state().serving() && !replica.host->slots().idle()) {
        text += "\n  " + NameOfReplica(*node, id) + " has " + DescribeRecord(replica.host->state());
      }
    }
  }
  if (!unserved.empty()) text += "\n  slots " + unserved.ToString() + " have no owner";
  if (map.groups() > map.partitions())
    text += "\n  group " + std::to_string(map.groups() - 1) + " has no slots";
  return text;
}

}  // namespace sim
