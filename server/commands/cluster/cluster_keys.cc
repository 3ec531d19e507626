// CLUSTER COUNTKEYSINSLOT, GETKEYSINSLOT and FLUSHSLOT. They run on the slot's partition.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "discovery/partition_map.h"
#include "server/api/rerouting.h"
#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/cluster/cluster_commands.h"
#include "server/commands/cluster/own_call.h"
#include "server/partition/execution/effect_batch.h"
#include "server/partition/execution/partition_call.h"

namespace server::commands {
namespace {

// Visits the keys of a slot until `visit` returns false. This scans the whole partition in one
// event loop iteration. An index by slot would cost memory and time on every write, and only these
// rare commands would use it.
template <typename Visit>
void ForEachKeyInSlot(Call& call, int64_t slot, Visit visit) {
  call.ReadsWholeKeyspace();
  constexpr size_t kStep = 1024;
  uint64_t cursor = 0;
  bool more = true;
  do {
    cursor = call.db().Scan(cursor, kStep, [&](const storage::Item& item) {
      if (!more || discovery::SlotOf(item.key()) != slot || call.IsExpired(item)) return;
      more = visit(item.key());
    });
  } while (more && cursor != 0);
}

// The parts that run on the partition. Their arguments have been checked in the session.
void CountKeysOnPartition(Call& call) {
  int64_t count = 0;
  ForEachKeyInSlot(call, *ParseInteger(call.args[2]), [&count](std::string_view) {
    ++count;
    return true;
  });
  call.reply.Integer(count);
}

void GetKeysOnPartition(Call& call) {
  const auto count_max = static_cast<size_t>(*ParseInteger(call.args[3]));
  std::vector<std::string> keys;
  if (count_max > 0) {
    ForEachKeyInSlot(call, *ParseInteger(call.args[2]), [&](std::string_view key) {
      keys.emplace_back(key);
      return keys.size() < count_max;
    });
  }
  call.reply.Array(keys.size());
  for (const std::string& key : keys) call.reply.Bulk(key);
}

// These separate rows have kRead, so they are admitted and gated as reads. The public rows keep
// Redis's flags for COMMAND INFO.
constexpr Command kCountKeys = {"cluster|countkeysinslot", 3,       kRead,     {},
                                CountKeysOnPartition,      nullptr, "cluster", "3.0.0",
                                "On the partition."};
constexpr Command kGetKeys = {"cluster|getkeysinslot", 4,       kRead,     {},
                              GetKeysOnPartition,      nullptr, "cluster", "3.0.0",
                              "On the partition."};

// Followers serve only READONLY clients, or tools would count keys twice.
bool ServesKeysOf(const ShardState& state, uint32_t partition, bool readonly) {
  const PartitionPlacement* placement = state.PlacementOf(partition);
  return placement != nullptr &&
         (state.Leads(partition) ||
          (readonly && std::ranges::count(placement->replicas, state.topology->self) > 0));
}

// Runs `row` with the call's arguments on the slot's partition. The reply is `nothing` if this node
// does not serve the slot.
void RunOnPartition(SessionCall& call, const Command& row, uint16_t slot,
                    std::string_view nothing) {
  const bool readonly = call.session.modes.readonly;
  if (!ServesKeysOf(call.node.state, call.node.state.partition_map.PartitionOf(slot), readonly))
    return call.reply.Raw(nothing);

  auto own = std::make_shared<std::vector<std::string>>(call.args.begin(), call.args.end());
  Deferred deferred;
  deferred.command = &row;
  deferred.caller.stale = true;  // Reads the local replica, whether it leads or follows.
  deferred.slot = slot;
  deferred.bytes = sizeof(Deferred);
  deferred.run = [own, &row, version = call.reply.version(), database = call.session.database](
                     Partition& on, std::string& out) {
    const std::vector<std::string_view> views(own->begin(), own->end());
    resp::Writer writer(out, version);
    return on.Execute({.command = &row,
                       .args = views,
                       .raw = {},
                       .database = database,
                       .first_key = {},
                       .caller = {.stale = true}},
                      writer);
  };
  const auto attempt = [&node = call.node, deferred, readonly, nothing](OnOutcome answer) {
    const uint32_t partition = node.state.partition_map.PartitionOf(deferred.slot);
    if (!ServesKeysOf(node.state, partition, readonly))
      return answer(Outcome::Replied(std::string(nothing)));
    Deferred copy = deferred;
    copy.answer = std::move(answer);
    SubmitByMap(node, partition, std::move(copy));
  };
  UntilRouted(call.node, attempt, call.session.DeferOutcome());
}

bool IsSlot(int64_t slot) { return slot >= 0 && slot < discovery::kSlots; }

}  // namespace

std::optional<uint16_t> ParseSlot(std::string_view text) {
  const int64_t slot = ParseInteger(text).value_or(-1);
  return IsSlot(slot) ? std::optional(static_cast<uint16_t>(slot)) : std::nullopt;
}

// It logs DEL, which every version can apply.
void FlushSlot(Call& call) {
  const std::optional<uint16_t> slot = ParseSlot(call.args[1]);
  if (!slot) return call.reply.Error(kInvalidSlotError);
  call.ReadsWholeKeyspace();
  std::vector<std::pair<int, std::string>> keys;
  size_t bytes = 0;
  for (const int index : call.keyspace().databases_in_use()) {
    call.db(index).Scan(0, SIZE_MAX, [&](const storage::Item& item) {
      if (discovery::SlotOf(item.key()) != *slot || call.keyspace().IsForeign(item.key())) return;
      keys.emplace_back(index, item.key());
      const std::string_view effect[] = {"del", item.key()};
      bytes += EffectBytesMax(effect);
    });
  }
  if (bytes > call.LogBytesLeft()) return call.reply.Error(kTooMuchAtOnce);
  for (const auto& [index, key] : keys) {
    call.db(index).Delete(call.Hash(key));
    const std::string_view effect[] = {"del", key};
    call.LogEffectIn(index, effect);
    call.Notify(KeyEvent::kGeneric, "del", key, index);
  }
  call.reply.Ok();
}

// Memory is always freed incrementally, so SYNC and ASYNC are equivalent.
void ClusterFlushSlot(SessionCall& call) {
  if (!RequireCluster(call)) return;
  const std::optional<uint16_t> slot = ParseSlot(call.args[2]);
  if (!slot) return call.reply.Error(kInvalidSlotError);
  const bool has_mode = call.args.size() == 4 && (EqualsIgnoreCase(call.args[3], "sync") ||
                                                  EqualsIgnoreCase(call.args[3], "async"));
  if (call.args.size() > 3 && !has_mode) return call.reply.Error(kSyntaxError);
  const std::string_view args[] = {"slot.flush", call.args[2]};
  Deferred deferred = DeferredOf(OwnCallOf(call, args), *slot);
  deferred.answer = call.session.DeferOutcome();
  server::SubmitToSlot(call.node, deferred);
}

void ClusterCountKeysInSlot(SessionCall& call) {
  if (!RequireCluster(call)) return;
  const std::optional<int64_t> slot = ParseInteger(call.args[2]);
  if (!slot) return call.reply.Error(kNotAnInteger);
  if (!IsSlot(*slot)) return call.reply.Error("ERR Invalid slot");
  RunOnPartition(call, kCountKeys, static_cast<uint16_t>(*slot), ":0\r\n");
}

void ClusterGetKeysInSlot(SessionCall& call) {
  if (!RequireCluster(call)) return;
  const std::optional<int64_t> slot = ParseInteger(call.args[2]);
  if (!slot) return call.reply.Error(kNotAnInteger);
  const std::optional<int64_t> count_max = ParseInteger(call.args[3]);
  if (!count_max) return call.reply.Error(kNotAnInteger);
  if (!IsSlot(*slot) || *count_max < 0) {
    return call.reply.Error("ERR Invalid slot or number of keys");
  }
  RunOnPartition(call, kGetKeys, static_cast<uint16_t>(*slot), "*0\r\n");
}

}  // namespace server::commands
