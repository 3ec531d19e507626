#include "server/transaction/workspace/effect_splitter.h"

#include <algorithm>
#include <optional>
#include <string>

#include "server/call/key_positions.h"
#include "server/call/staged_names.h"
#include "server/commands/keys/dump.h"
#include "server/partition/execution/split_move.h"
#include "server/transaction/coordinator/rewrites.h"
#include "storage/keyspace/access_clock.h"
#include "storage/keyspace/note.h"

namespace server {
namespace {

// Returns the item's LFU counter, unless a new key would get the same.
std::optional<uint32_t> FrequencyToKeep(const storage::AccessClock* clock,
                                        const storage::Item& item) {
  if (clock == nullptr || !clock->counts()) return std::nullopt;
  const uint32_t frequency = clock->Frequency(item.access());
  if (frequency == storage::AccessClock::kCounterOfNew) return std::nullopt;
  return frequency;
}

}  // namespace

void EffectSplitter::Add(std::vector<StoredCommand> effects, const std::set<KeyName>& changed,
                         std::string_view reply, const Carry* carry) {
  const bool can_split = std::ranges::all_of(effects, [this](const StoredCommand& effect) {
    return PartitionOf(effect) || MovesElement(*effect.row()) ||
           (effect.row()->flags & kAllKeys) != 0;
  });
  // Within one partition too, only staging can refuse a huge copy for lack of memory.
  const bool copies_huge = carry != nullptr && !changed.contains(carry->from);
  if (!can_split || copies_huge) {
    for (const KeyName& name : changed) AddValue(name, carry);
    AddNotes(changed, effects);
    return;
  }
  for (StoredCommand& effect : effects) {
    if (const std::optional<uint32_t> only = PartitionOf(effect)) {
      AddTo(*only, std::move(effect));
    } else if (MovesElement(*effect.row())) {
      AddMove(effect, reply);
    } else {
      for (uint32_t partition = 0; partition < env_.map.partitions(); ++partition)
        AddTo(partition, effect);
    }
  }
}

void EffectSplitter::Add(StoredEvent event) {
  const uint32_t partition = env_.PartitionOf(event.key);
  work_[partition].events.push_back(std::move(event));
}

void EffectSplitter::OnChanged(const std::string& key) {
  const auto found = reads_.find(key);
  if (found != reads_.end()) found->second = {.is_outdated = true};
}

ByPartition<Work> EffectSplitter::Take() {
  for (const auto& [key, reads] : reads_) {
    std::vector<TrackedRead>& tracked = work_[env_.PartitionOf(key)].tracked;
    if (reads.is_outdated) tracked.push_back({key, true});
    if (reads.is_current) tracked.push_back({key, false});
  }
  return std::move(work_);
}

// Returns nullopt if the effect needs several partitions.
std::optional<uint32_t> EffectSplitter::PartitionOf(const StoredCommand& effect) const {
  const std::vector<std::string_view> args = effect.views();
  std::optional<uint32_t> partition;
  bool several = UsesUnnamedKeys(*effect.row(), args);
  (void)ForEachKey(*effect.row(), args, [&](std::string_view key) {
    const uint32_t its = env_.PartitionOf(key);
    several = several || std::exchange(partition, its).value_or(its) != its;
  });
  return several ? std::nullopt : partition;
}

void EffectSplitter::AddMove(const StoredCommand& effect, std::string_view reply) {
  const Command& row = *effect.row();
  const std::string_view element = row.verb() == Verb::kListMove ? FirstBulkOf(reply) : "";
  for (const auto& part : SplitMove(row, effect.views(), element)) Log(effect.database, part);
}

void EffectSplitter::AddValue(const KeyName& name, const Carry* carry) {
  const auto& [database, key] = name;
  const Call::Environment environment{.applying = true,
                                      .log = this,
                                      .thresholds = &env_.workspace.thresholds,
                                      .memory = base::kUnlimitedMemory};
  const Call::Context context{
      .keyspace = keyspace_, .now_ms = env_.time.wall_ms, .database = database};
  std::string unused;
  resp::Writer nowhere(unused, 2);
  Call call({}, nowhere, environment, context);
  const storage::Item* item = call.Find(key);
  if (item == nullptr) return call.LogEffect({"del", key});
  if (carry != nullptr) {
    const std::string staged =
        std::string(commands::kStagedByTransaction) + std::to_string(relayed_.size()) + ":" + key;
    relayed_.push_back({carry->origin, env_.PartitionOf(key), staged});
    return call.LogEffect({"staged.publish", key, staged, std::to_string(item->expire_at_ms()),
                           std::to_string(item->access())});
  }
  // The payload is built, and then copied into the work.
  lacks_memory_ = lacks_memory_ || !base::MayAllocate(env_.workspace.memory, base::MemoryUse::kWork,
                                                      2 * item->memory_bytes());
  if (lacks_memory_) return;
  const std::string deadline = std::to_string(item->expires() ? item->expire_at_ms() : 0);
  const std::optional<uint32_t> frequency = FrequencyToKeep(keyspace_.access_clock(), *item);
  if (item->type() == storage::Type::kString && !frequency) {
    return item->expires() ? call.LogEffect({"set", key, item->string(), "pxat", deadline})
                           : call.LogEffect({"set", key, item->string()});
  }
  std::vector<StoredCommand>& effects = work_[env_.PartitionOf(key)].effects;
  const size_t restore_at = effects.size();
  if (item->fields_expire()) {
    // RESTORE logs field deadlines separately, for the Redis replicas that do not know them.
    const std::string payload = commands::PayloadOf(*item);
    const std::string_view args[] = {"restore", key, deadline, payload, "replace", "absttl"};
    Call restore(args, nowhere, environment, context);
    const std::string note = item->has_note() ? item->note().Pack() : "";
    commands::Restore(restore);
    // It has replaced the workspace's item, and a payload has no note.
    if (!note.empty())
      call.db().Annotate(call.Find(key), call.Hash(key), storage::Note::Unpack(note));
  } else {
    (void)commands::LogAsRestore(call, key, *item);
  }
  if (!frequency) return;
  std::vector<std::string>& restore = effects.at(restore_at).args;
  restore.insert(restore.end(), {"freq", std::to_string(*frequency)});
}

// A note may have come from any key that the effects name, so each of those counts a move.
void EffectSplitter::AddNotes(const std::set<KeyName>& changed,
                              const std::vector<StoredCommand>& effects) {
  using Words = std::vector<std::string_view>;
  for (const auto& [database, key] : changed) {
    const storage::Item* item = keyspace_.database(database).FindLoaded(keyspace_.Hash(key));
    if (item == nullptr || !item->has_note()) continue;
    const std::string note = item->note().Encode();
    Log(database, Words{"cache.note", key, note});
    Log(database, Words{"cache.moved", key, note});
    for (const StoredCommand& effect : effects) {
      (void)ForEachKey(*effect.row(), effect.views(), [&](std::string_view named) {
        Log(effect.database, Words{"cache.moved", named, note});
      });
    }
  }
}

void EffectSplitter::Log(int database, std::span<const std::string_view> command) {
  AddTo(env_.PartitionOf(command[1]), {database, {command.begin(), command.end()}});
}

void EffectSplitter::AddTo(uint32_t partition, StoredCommand effect) {
  size_t& share_bytes = share_bytes_[partition];
  for (const std::string& arg : effect.args) {
    bytes_ += LoggedBytes(arg);
    share_bytes += LoggedBytes(arg);
  }
  largest_share_bytes_ = std::max(largest_share_bytes_, share_bytes);
  work_[partition].effects.push_back(std::move(effect));
}

}  // namespace server
