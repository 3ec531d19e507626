#include "server/partition/participant/dry_run.h"

#include <algorithm>
#include <cassert>
#include <optional>
#include <string>
#include <unordered_set>
#include <utility>

#include "server/call/key_positions.h"
#include "server/call/replies_ok.h"
#include "server/partition/execution/command_batch.h"

namespace server {
namespace {

bool RunsOnItsKeys(const KeyUse& use) {
  const Command& command = use.command;
  if (!ArityFits(command, use.args.size())) return false;
  const Verb verb = command.verb();
  const bool may_run =
      MayBatch(command) || IsPop(command) || verb == Verb::kStreamRead || verb == Verb::kGroupRead;
  return verb == Verb::kListKeys || (may_run && !UsesUnnamedKeys(command, use.args));
}

class DryRun final : public storage::ChangeObserver, private EffectLog {
 public:
  DryRun(Partition& partition, const DryRunOptions& options)
      : partition_(partition), options_(options), random_(partition.state().random_state()) {}

  ReplySize Run(const KeyUse& use) {
    if (!RunsOnItsKeys(use)) return {};
    storage::Keyspace& keyspace = partition_.keyspace();
    if (const std::optional<size_t> bytes = BoundIfCold(use)) return {.bytes = *bytes};
    reply_.clear();
    resp::Writer writer(reply_, options_.resp_version);
    Call call(use.args, writer, environment_,
              {.keyspace = keyspace,
               .now_ms = options_.now_ms,
               .database = use.database,
               .may_expire = use.command.Has(kWrite),
               .touches = false});
    writer.BeginReply(environment_.memory);
    use.command.handler(call);
    const size_t wanted_bytes = std::max(writer.wanted_bytes(), std::exchange(wanted_bytes_, 0));
    return {.bytes = std::max(wanted_bytes, reply_.size()), .lacks_memory = wanted_bytes != 0};
  }

 private:
  // Many commands on one cold value probably each read a part of it, so it counts once.
  std::optional<size_t> BoundIfCold(const KeyUse& use) {
    storage::Keyspace& keyspace = partition_.keyspace();
    if (!keyspace.has_values_to_load()) return std::nullopt;
    bool is_cold = false;
    bool is_new = false;
    ForEachValueToLoad(keyspace, use, [&](const storage::ItemHead& item) {
      is_cold = true;
      is_new = cold_.insert(&item).second || is_new;
    });
    if (!is_cold) return std::nullopt;
    return is_new ? BytesOfKeys(keyspace, use) : 0;
  }

  // Undoing restores the elements, but not the order in which a digest would find them.
  void OnChange(int database, const storage::HashedKey& key) override {
    if (DigestTask* task = partition_.digests().task()) task->walk().BeforeChange(database, key);
  }
  void OnClear(int /*database*/) override { assert(false && "a flush in a dry run"); }
  void LogAsIs(int /*database*/) override {}
  void Log(int /*database*/, std::span<const std::string_view> /*command*/) override {}
  size_t MemoryToLog(size_t /*bytes*/) const override { return 0; }
  void OnMemoryLack(size_t bytes) override { wanted_bytes_ = bytes; }

  Partition& partition_;
  const DryRunOptions& options_;
  uint64_t random_;
  KeyCounts counts_;
  const Call::Environment environment_{.log = this,
                                       .random = &random_,
                                       .counts = &counts_,
                                       .thresholds = &partition_.state().thresholds(),
                                       .databases = partition_.options().databases,
                                       .memory = partition_.options().memory};
  std::unordered_set<const storage::ItemHead*> cold_;
  std::string reply_;
  size_t wanted_bytes_ = 0;
};

}  // namespace

size_t BytesOfKeys(const storage::Keyspace& keyspace, const KeyUse& use) {
  size_t bytes = 0;
  (void)ForEachKey(use.command, use.args, [&](std::string_view key) {
    const storage::ItemHead* item = keyspace.database(use.database).Find(keyspace.Hash(key));
    if (item != nullptr) bytes += item->full_bytes();
  });
  return bytes;
}

std::vector<ReplySize> MeasureReplies(Partition& partition, std::span<const KeyUse> commands,
                                      const DryRunOptions& options) {
  std::vector<ReplySize> sizes(commands.size());
  if (commands.empty()) return sizes;
  DryRun run(partition, options);
  partition.Try(run, [&] {
    size_t bytes = 0;
    for (size_t i = 0; i < commands.size() && bytes <= options.bytes_max; ++i) {
      sizes[i] = run.Run(commands[i]);
      if (sizes[i].lacks_memory) return;
      bytes += sizes[i].bytes;
    }
  });
  return sizes;
}

}  // namespace server
