#include "tests/simulation/cluster/eviction_watch.h"

#include <algorithm>
#include <map>

#include "discovery/slots.h"
#include "server/partition/execution/effect_batch.h"
#include "server/partition/host/host_table.h"

namespace sim {
namespace {

// What counts towards maxmemory, without the second copy of the heaviest slot that is moving.
uint64_t NeededBytes(const storage::Keyspace& keyspace) {
  if (!keyspace.may_have_foreign()) return keyspace.charged_bytes();
  std::map<uint16_t, uint64_t> by_slot;
  uint64_t heaviest = 0;
  keyspace.database(0).Scan(0, SIZE_MAX, [&](const storage::ItemHead& item) {
    if (!keyspace.IsForeign(item.key())) return;
    uint64_t& bytes = by_slot[discovery::SlotOf(item.key())];
    bytes += item.memory_bytes();
    heaviest = std::max(heaviest, bytes);
  });
  const uint64_t all = std::max<uint64_t>(keyspace.full_bytes(), 1);
  return keyspace.charged_bytes() * (all - heaviest) / all;
}

}  // namespace

EvictionWatch::EvictionWatch(Stage& stage) : evictions_(stage.evictions) {
  const SettingTexts& settings = stage.plan.settings;
  evicts_ = settings.contains("maxmemory-policy") &&
            settings.at("maxmemory-policy").starts_with("allkeys");
  if (settings.contains("maxmemory")) maxmemory_ = std::stoull(settings.at("maxmemory"));
}

void EvictionWatch::OnFlushed(NodeMachine& node, WatchedReplica& replica) {
  if (!server::HasSlots(*replica.host)) return;
  if (evicts_) ReadLog(replica);
  if (maxmemory_ == 0 || evictions_.are_justified) return;
  replica.needed_bytes = NeededBytes(replica.host->keyspace());
  uint64_t bytes = 0;
  for (const auto& [id, each] : node.replicas()) bytes += each.needed_bytes;
  // The writes of one iteration may have evicted already.
  evictions_.are_justified = bytes > maxmemory_ / 8 * 7;
}

// Workloads write their own DEL in capitals.
void EvictionWatch::ReadLog(WatchedReplica& replica) {
  const raft::Core& core = replica.host->core();
  const raft::Index first = std::exchange(replica.read_for_evictions, core.last().index) + 1;
  for (raft::Index index = first; index <= core.last().index; ++index) {
    const raft::Entry* const entry = core.log().Find(index);
    if (entry == nullptr && core.role() == raft::Role::kLeader) evictions_.are_all_known = false;
    if (entry == nullptr || !entry->payload) continue;
    const bool is_new = read_.emplace(replica.group, entry->term, index).second;
    if (!is_new) continue;
    server::EffectBatchReader reader(*entry->payload);
    resp::Parser::Command effect;
    for (int database = 0; reader.Next(database, effect);) {
      if (effect.args[0] != "del") continue;
      for (size_t i = 1; i < effect.args.size(); ++i)
        ++evictions_.by_key[std::string(effect.args[i])];
    }
  }
}

}  // namespace sim
