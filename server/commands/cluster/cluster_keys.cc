// CLUSTER COUNTKEYSINSLOT, GETKEYSINSLOT and FLUSHSLOT. They run on the slot's partition.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "discovery/partition_map.h"
#include "server/api/rerouting.h"
#include "server/api/scatter.h"
#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/cluster/cluster_commands.h"
#include "server/commands/cluster/own_call.h"
#include "server/partition/execution/effect_batch.h"
#include "server/partition/execution/partition.h"
#include "server/partition/execution/partition_call.h"
#include "storage/keyspace/slot_index.h"

namespace server::commands {
namespace {

constexpr std::string_view kNoMemoryForSlotError =
    "OOM The server lacks the memory to list the keys of this slot";

uint32_t ScanSlot(storage::Database& database, uint16_t slot, base::BudgetRef memory,
                  uint32_t cursor, storage::Database::Visitor visit) {
  const auto may_allocate = [memory](size_t bytes) {
    return base::MayAllocate(memory, base::MemoryUse::kWork, bytes);
  };
  return storage::SlotIndex::Scan(database, {discovery::SlotOf, slot, may_allocate}, cursor, visit);
}

void GateSlotRead(Call& call) {
  call.ReadsWholeKeyspace();
  call.reply.Ok();
}

// This separate row has kRead, so it is admitted and gated as a read. The public rows keep Redis's
// flags for COMMAND INFO.
constexpr Command kReadSlot = {
    "cluster|countkeysinslot", 1, kRead, {}, GateSlotRead, nullptr, "", "", ""};

// Followers serve only READONLY clients, or tools would count keys twice.
bool ServesKeysOf(const ShardState& state, uint32_t partition, bool readonly) {
  const PartitionPlacement* placement = state.PlacementOf(partition);
  return placement != nullptr &&
         (state.Leads(partition) ||
          (readonly && std::ranges::count(placement->replicas, state.topology->self) > 0));
}

struct SlotKeysQuery {
  uint16_t slot = 0;
  std::optional<int> database = {};      // Empty: all.
  std::optional<size_t> names_max = {};  // Empty: the reply is the number of keys.
};

// Only the partition's thread uses it during a step.
struct SlotKeysProgress {
  void Advance(storage::Keyspace& keyspace, int64_t now_ms) {
    cursor = ScanSlot(keyspace.database(database), query.slot, budget, cursor,
                      [&](const storage::ItemHead& item) {
                        const bool is_expired =
                            item.expires() && item.expire_at_ms() <= now_ms;  // Or hidden.
                        if (!is_expired && !keyspace.IsForeign(item.key())) Add(item.key());
                      });
    done = lacks_memory || count == query.names_max;
    if (done || cursor != 0) return;
    const auto used = keyspace.databases_in_use();
    const auto next = std::ranges::upper_bound(used, database);
    done = query.database || next == used.end();
    if (!done) database = *next;
  }

  void Add(std::string_view key) {
    if (lacks_memory || count == query.names_max) return;
    ++count;
    if (!query.names_max) return;
    lacks_memory = !memory.Cover(3 * (names.size() + key.size()));  // The reply is copied.
    if (!lacks_memory) resp::Writer(names, 2).Bulk(key);
  }

  SlotKeysQuery query;
  base::BudgetRef budget;
  base::Reservation memory{budget, base::MemoryUse::kWork};
  int database = query.database.value_or(0);
  uint32_t cursor = 0;
  size_t count = 0;
  std::string names = {};
  bool lacks_memory = false;
  bool done = false;
};

// Reads the keys of a slot in steps. It finds none if this node does not serve the slot.
class SlotKeys final : public Scatter<> {
 public:
  SlotKeys(SessionCall& call, const SlotKeysQuery& query)
      : Scatter(call.node),
        state_(call.node.state),
        query_(query),
        readonly_(call.session.modes.readonly) {}

 private:
  std::vector<uint32_t> Begin() override {
    progress_ = std::make_shared<SlotKeysProgress>(SlotKeysProgress{query_, state_.memory});
    const uint32_t partition = map().PartitionOf(query_.slot);
    if (!ServesKeysOf(state_, partition, readonly_)) return {};
    return {partition};
  }
  Deferred Ask(const Step&) override {
    Deferred step;
    step.command = &kReadSlot;
    step.caller.stale = true;  // Reads the local replica, whether it leads or follows.
    step.slot = query_.slot;
    step.bytes = sizeof(Deferred);
    step.run = [progress = progress_, now_ms = state_.time.wall_ms](Partition& on,
                                                                    std::string& out) {
      if (!progress->done) progress->Advance(on.keyspace(), now_ms);
      if (!progress->done) return Gate{};
      resp::Writer writer(out, 2);
      return on.Execute({.command = &kReadSlot,
                         .args = {&kReadSlot.name, 1},
                         .raw = {},
                         .database = progress->database,
                         .first_key = {},
                         .caller = {.stale = true}},
                        writer);
    };
    return step;
  }
  Next Take(const Step& step, std::string) override {
    RenewDeadline();
    return progress_->done ? Next() : Next(step.cursor);
  }
  void EndRound() override {
    if (progress_->lacks_memory) return Answer(Outcome::Refused(kNoMemoryForSlotError));
    const std::string header =
        (query_.names_max ? "*" : ":") + std::to_string(progress_->count) + "\r\n";
    Answer(Outcome::Replied(header + std::move(progress_->names)));
  }

  const ShardState& state_;
  const SlotKeysQuery query_;
  const bool readonly_;
  std::shared_ptr<SlotKeysProgress> progress_;
};

void ReplyWithSlotKeys(SessionCall& call, const SlotKeysQuery& query) {
  const ShardState& state = call.node.state;
  if (!ServesKeysOf(state, state.partition_map.PartitionOf(query.slot),
                    call.session.modes.readonly))
    return query.names_max ? call.reply.Array(0) : call.reply.Integer(0);
  std::make_shared<SlotKeys>(call, query)->Run(call.session.DeferOutcome());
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
  CommandMemory memory(call);
  for (const int index : call.keyspace().databases_in_use()) {
    const auto collect = [&](const storage::ItemHead& item) {
      if (call.keyspace().IsForeign(item.key()) || !memory.AddTo(keys, item.key())) return;
      keys.emplace_back(index, item.key());
      const std::string_view effect[] = {"del", item.key()};
      bytes += EffectBytesMax(effect);
    };
    uint32_t cursor = 0;
    do {
      cursor = ScanSlot(call.db(index), *slot, call.memory(), cursor, collect);
    } while (cursor != 0 && !memory.refused());
  }
  if (bytes > call.LogBytesLeft()) return call.reply.Error(kTooMuchAtOnce);
  if (!memory.Check({.logged = bytes})) return;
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
  // The flush is atomic. Counting first builds the index in steps, so that the flush need not scan.
  std::make_shared<SlotKeys>(call, SlotKeysQuery{*slot})
      ->Run(
          [&node = call.node, deferred](const Outcome&) { server::SubmitToSlot(node, deferred); });
}

void ClusterCountKeysInSlot(SessionCall& call) {
  if (!RequireCluster(call)) return;
  const std::optional<int64_t> slot = ParseInteger(call.args[2]);
  if (!slot) return call.reply.Error(kNotAnInteger);
  if (!IsSlot(*slot)) return call.reply.Error("ERR Invalid slot");
  ReplyWithSlotKeys(call, {static_cast<uint16_t>(*slot), call.session.database});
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
  ReplyWithSlotKeys(
      call, {static_cast<uint16_t>(*slot), call.session.database, static_cast<size_t>(*count_max)});
}

}  // namespace server::commands
