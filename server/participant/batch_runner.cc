#include "server/participant/batch_runner.h"

#include <algorithm>
#include <span>
#include <vector>

#include "resp/parser.h"
#include "server/call/key_positions.h"
#include "server/call/ticks.h"
#include "server/partition/command_batch.h"
#include "server/partition/refusals.h"

namespace server {
namespace {

// Further commands are skipped. Small commands may have large replies, which must fit the link.
constexpr size_t kBatchResultBytesMax = 4 << 20;

class BatchRunner {
 public:
  BatchRunner(const AdmittedBatch& batch, Partition& partition, std::string& out)
      : batch_(batch), partition_(partition), out_(out) {}

  // Looks up the commands and prefetches their keys. Returns false if the batch is malformed.
  bool Parse() {
    constexpr size_t kUsualCommandBytes = 32;
    constexpr size_t kReservedMax = 256;
    items_.reserve(std::min(batch_.commands.size() / kUsualCommandBytes, kReservedMax));
    args_.reserve(3 * items_.capacity());
    BatchCommandReader reader(batch_.commands);
    resp::Parser parser({});
    resp::Parser::Command parsed;
    for (Item item; reader.Next(item.caller, item.database, item.raw);) {
      parser.Feed(item.raw);
      if (parser.Next(parsed) != resp::Parser::Outcome::kCommand ||
          parsed.raw.size() != item.raw.size() || !Prepare(parsed.args, item))
        return false;
      items_.push_back(item);
    }
    for (const Item& item : items_) {
      if (item.first_key) DatabaseOf(item).PrefetchItem(item.first_key->hash);
    }
    return reader.ended_well();
  }

  Gate Run(base::FunctionRef<void()> after_write) {
    constexpr size_t kUsualResultBytes = 64;
    out_.reserve(items_.size() * kUsualResultBytes);
    BeginBatchResults(partition_.term(), out_);
    Gates& gates = partition_.gates();
    gates.NoteTime();
    bool skips = false;
    for (const Item& item : items_) {
      if (item.caller) caller_ = *item.caller;
      skips = (skips && !item.caller) || out_.size() > kBatchResultBytesMax;
      const size_t offset = BeginBatchResult(out_);
      const BatchResult result = skips ? BatchResult{BatchResult::Status::kSkipped} : RunOne(item);
      EndBatchResult(result, offset, out_);
      skips = result.status != BatchResult::Status::kRan;
      if (batch_.may_write) after_write();
    }
    // A later write to the same entry would go unnoticed by a reader that compares indexes.
    if (reports_open_entry_) partition_.Seal();
    gates.BeginCommand();
    // The entry's commit proves leadership; see RunTransaction.
    return {.index = gate_index_, .read = wrote_ ? 0 : gates.GateOfRead().read};
  }

 private:
  struct Item {
    std::optional<BatchCaller> caller;
    int database = 0;
    std::string_view raw;
    const Command* command = nullptr;
    size_t first_arg = 0;
    size_t arg_count = 0;
    std::optional<storage::HashedKey> first_key;
  };

  bool Prepare(std::span<const std::string_view> args, Item& item) {
    const bool repeats = !items_.empty() && args[0] == args_[items_.back().first_arg];
    if (!repeats) named_ = FindCommand(args[0]);
    item.command = named_ != nullptr && !named_->subcommands.empty() && args.size() >= 2
                       ? FindSubcommand(*named_, args[1])
                       : named_;
    const Command* command = item.command;
    if (command == nullptr || !MayBatch(*command) || !ArityFits(*command, args.size()) ||
        UsesUnnamedKeys(*command, args) || (Writes(item) && !batch_.may_write))
      return false;
    item.first_arg = args_.size();
    item.arg_count = args.size();
    args_.insert(args_.end(), args.begin(), args.end());
    item.first_key.reset();
    if (command->keys.first != 1 || args.size() < 2) return true;
    item.first_key = partition_.keyspace().Hash(args[1]);
    DatabaseOf(item).Prefetch(item.first_key->hash);
    partition_.gates().hazards().Prefetch(item.first_key->hash);
    return true;
  }

  BatchResult RunOne(const Item& item) {
    const std::span<const std::string_view> args(&args_[item.first_arg], item.arg_count);
    if (IsLocked(item, args)) return {BatchResult::Status::kLocked};
    if (caller_.wants != BatchCaller::Wants::kAges && !Execute(item, args))
      return {BatchResult::Status::kSkipped};
    if (caller_.wants == BatchCaller::Wants::kReplies) return {};

    // This follows the command, because a read deletes a key that has expired.
    const raft::Index written = LastWrite(item, args);
    reports_open_entry_ = reports_open_entry_ || written == partition_.entry().index();
    return {.written = written, .age_ms = partition_.gates().AgeMs(written)};
  }

  // Returns false if the partition takes no writes at the moment.
  bool Execute(const Item& item, std::span<const std::string_view> args) {
    resp::Writer reply(out_, caller_.resp_version);
    if (Writes(item)) {
      const Admission admission =
          partition_.Admit(*item.command, /*stale=*/false, partition_.monotonic_ms());
      if (admission != Admission::kYes) {
        const std::string_view refusal = RefusalText(admission);
        if (!refusal.empty()) reply.Error(refusal);
        return !refusal.empty();
      }
    }
    Request request;
    request.command = item.command;
    request.args = args;
    request.raw = item.raw;
    request.database = item.database;
    request.first_key = item.first_key;
    request.touches = caller_.touches;
    request.client = batch_.forwarded ? 0 : caller_.client;
    request.any_slot = true;
    const uint64_t began = ReadTicks();
    const Gate gate = partition_.Execute(request, reply);
    partition_.services().OnRan(request, ReadTicks() - began);
    wrote_ = wrote_ || gate.index == partition_.entry().index();
    gate_index_ = std::max(gate_index_, gate.index);
    return true;
  }

  bool IsLocked(const Item& item, std::span<const std::string_view> args) const {
    const Claims& locked = partition_.locked();
    if (locked.empty()) return false;
    bool conflicts = false;
    (void)ForEachKey(*item.command, args, [&](std::string_view key) {
      conflicts = conflicts || locked.Conflicts(key, Writes(item));
    });
    return conflicts;
  }

  raft::Index LastWrite(const Item& item, std::span<const std::string_view> args) const {
    raft::Index written = 0;
    (void)ForEachKeyIndex(*item.command, args, [&](size_t index) {
      const storage::HashedKey key =
          index == 1 && item.first_key ? *item.first_key : partition_.keyspace().Hash(args[index]);
      written = std::max(written, partition_.gates().hazards().LastWrite(key.hash));
    });
    return written;
  }

  static bool Writes(const Item& item) { return (item.command->flags & kWrite) != 0; }
  storage::Database& DatabaseOf(const Item& item) const {
    return partition_.keyspace().database(item.database);
  }

  const AdmittedBatch& batch_;
  Partition& partition_;
  std::string& out_;
  std::vector<Item> items_;
  std::vector<std::string_view> args_;
  const Command* named_ = nullptr;  // By the first argument of the last item.
  BatchCaller caller_;
  raft::Index gate_index_ = 0;
  bool wrote_ = false;
  bool reports_open_entry_ = false;
};

}  // namespace

std::optional<Gate> RunBatch(const AdmittedBatch& batch, Partition& partition, std::string& out,
                             base::FunctionRef<void()> after_write) {
  BatchRunner runner(batch, partition, out);
  if (!runner.Parse()) return std::nullopt;
  return runner.Run(after_write);
}

}  // namespace server
