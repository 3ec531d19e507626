#include "tools/copier/applier.h"

#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "server/transfer/redis/load_errors.h"
#include "tools/copier/indexes.h"
#include "tools/copier/payloads.h"
#include "tools/copier/rdb_file.h"

namespace copier {

void Applier::DoubtFailedKeys() {
  for (const auto& [key, why] : report_.failed) {
    if (slots_.ContainsKey(key.name)) repairs_.Doubt({key});
  }
}

void Applier::Flush(std::optional<int> database) {
  keyspace_.Flush(slots_, database);
  repairs_.DoubtAllAhead();
  DoubtFailedKeys();
}

int Applier::Load(const ScratchFile& snapshot, const std::string& name) {
  Batcher batcher([&](std::vector<Command>& batch) {
    const uint64_t percent = 100 * static_cast<uint64_t>(batch.back().offset) / snapshot.size();
    std::erase_if(
        batch, [&](const Command& command) { return !slots_.ContainsKey(command.keys[0].name); });
    Replace(batch);
    report_.Progress(std::to_string(percent) + " % of " + name);
  });
  int database = 0;
  RdbVisitor visitor = RestoreInto(batcher, libraries_, report_);
  visitor.indexes = &indexes_;
  visitor.aux = [&](std::string_view field, std::string_view value) {
    if (field == "repl-stream-db") database = base::ParseNumber<uint16_t>(value).value_or(0);
    return storage::Status();
  };
  const storage::Result<RdbSummary> summary = ReadRdb(snapshot, visitor);
  if (!summary) report_.Stop(name + ": " + summary.error().what);
  batcher.Flush();
  if (summary &&
      summary->slots.empty()) {  // A master of a cluster is expected to send only its own.
    for (const std::string& warning : summary->warnings) Warn(name + ": " + warning);
  }
  return database;
}

// Writes whole keys.
void Applier::Replace(const std::vector<Command>& commands) {
  const std::vector<Reply> replies = keyspace_.Write(commands);
  for (size_t at = 0; at < replies.size(); ++at) {
    if (replies[at].is_error()) {
      report_.Fail(commands[at].keys[0], replies[at].text);
    } else {
      report_.failed.erase(commands[at].keys[0]);
      Record(commands[at]);
    }
  }
  report_.copied += replies.size();
}

void Applier::Record(const Command& command) {
  constexpr size_t kStreamsMax = 1000;
  report_.Check(deadlines_.Record(command));
  const bool makes_stream = command.Is({"xgroup"}) ||
                            (command.Is({"restore"}) && HoldsStream(command.words[3])) ||
                            (command.Carries() && streams_.contains(command.keys[0]));
  if (makes_stream && streams_.size() < kStreamsMax) streams_.insert(command.keys.back());
  if (command.Is({"del"})) streams_.erase(command.keys[0]);
}

void Applier::Apply(std::vector<Command> commands, const Address& master, bool is_lagging) {
  constexpr size_t kDoubtfulMax = 2'000'000;
  Batcher batcher([&](std::vector<Command>& batch) {
    if (!diverged_.empty()) return;
    if (batch[0].IsScript()) {
      return report_.Stop(
          "the old server replicates scripts instead of their effects: set "
          "lua-replicate-commands to yes there, or use --scan");
    }
    if (batch[0].keys.empty()) return ApplyWithoutKeys(batch[0]);
    std::vector<Command> admitted;
    for (Command& command : batch) {
      if (Admits(command, is_lagging)) admitted.push_back(std::move(command));
    }
    if (diverged_.empty()) Write(admitted, master);
  });
  for (Command& command : commands) batcher.Add(std::move(command));
  batcher.Flush();
  report_.applied += commands.size();
  if (repairs_.doubtful() > kDoubtfulMax)
    diverged_ = "over " + std::to_string(kDoubtfulMax) + " keys need repair";
}

bool Applier::Admits(const Command& command, bool is_lagging) {
  if (!slots_.ContainsKey(command.keys[0].name)) {
    diverged_ = kSlotsMoved;
    if (!source_.is_loomcache()) report_.Stop(diverged_ + kBeginAnew);
    return false;
  }
  if (command.Is({"cache.tag"}) && !keyspace_.TakesTags(command.keys[0])) return false;
  if (!repairs_.Admits(command)) return false;
  // Redis 6 sends times to live, which the lag would prolong.
  if ((command.was_relative && is_lagging) || HasAny(report_.failed, command.keys) ||
      command.UsesUnnamedKeys()) {
    repairs_.Doubt(command.keys);
    return false;
  }
  return true;
}

void Applier::Write(std::vector<Command>& commands, const Address& master) {
  const std::vector<Reply> replies = keyspace_.Write(commands);
  const int64_t now_ms = keyspace_.target().NowMs();
  std::set<Key> spoiled;  // Later commands of the pipeline may have read these keys.
  for (size_t at = 0; at < replies.size(); ++at) {
    Command& command = commands[at];
    const bool has_failed = replies[at].is_error();
    if (has_failed && replies[at].text.starts_with("ERR unknown command"))
      AskForKeys(command, master);
    if (has_failed || HasAny(spoiled, command.keys) || deadlines_.WasLate(command, now_ms)) {
      spoiled.insert(command.keys.begin(), command.keys.end());
      repairs_.Doubt(command.keys);
    } else {
      Record(command);
    }
  }
}

// Asks the master, because a command that the new server lacks may have its keys anywhere.
void Applier::AskForKeys(Command& command, const Address& master) {
  if (!diverged_.empty()) return;
  Words question = {"COMMAND", "GETKEYS"};
  question.insert(question.end(), command.words.begin(), command.words.end());
  if (const Result<Reply> names = source_.Call(master, question)) {
    for (const Reply& name : names->elements) command.keys.push_back({command.database, name.text});
  } else if (names.error().code == Code::kRefused) {
    ReportUnknown(command);
  } else {
    diverged_ = "the keys of " + server::QuotedExcerpt(command.words[0]) + " are unknown";
  }
}

void Applier::ReportUnknown(const Command& command) {
  report_.failed_others["the effect of " + server::QuotedExcerpt(command.words[0])] =
      "the new server lacks this command";
}

void Applier::ApplyWithoutKeys(const Command& command) {
  if (FollowIndexes(command, indexes_)) return;
  if (command.IsFlush()) {
    Flush(command.Is({"flushdb"}) ? std::optional(command.database) : std::nullopt);
  } else if (command.Is({"swapdb"})) {
    Swap(command);
  } else if (command.Is({"function"})) {
    const std::string error = ChangeLibraries(command.words, libraries_);
    if (!error.empty()) report_.failed_others["the effect of FUNCTION"] = error;
  } else if (command.ChangesSlots()) {
    report_.Stop(std::string(kSlotsMoved) + kBeginAnew);
  } else if (!command.Is({"script"})) {  // The script cache is not data.
    ReportUnknown(command);
  }
}

void Applier::Swap(const Command& command) {
  const std::string why =
      slots_ == SlotSet::All() ? keyspace_.Swap(command) : "it covers only some slots";
  if (!why.empty()) {
    diverged_ = "SWAPDB cannot be applied (" + why + ")";
    return;
  }
  const int one = base::ParseNumber<int>(command.words[1]).value_or(0);
  const int other = base::ParseNumber<int>(command.words[2]).value_or(0);
  DoubtFailedKeys();
  repairs_.Swap(one, other);
  deadlines_.Swap(one, other);
  for (Key key : std::exchange(streams_, {})) {
    if (key.database == one || key.database == other)
      key.database = key.database == one ? other : one;
    streams_.insert(std::move(key));
  }
}

void Applier::DoubtAtEnd(const Address& master) {
  constexpr int64_t kStreamBytesMax = 8 << 20;
  DoubtFailedKeys();
  const std::vector<Key> keys(streams_.begin(), streams_.end());
  const Result<std::vector<int64_t>> sizes = source_.AskSizes(master, keys);
  if (!sizes && sizes.error().code == Code::kInvalid) report_.Check(sizes);
  if (!sizes) return;
  std::multimap<int64_t, Key> by_size;
  for (size_t at = 0; at < keys.size(); ++at) by_size.emplace((*sizes)[at], keys[at]);
  int64_t total = 0;
  for (const auto& [size, key] : by_size) {
    total += size;
    if (size > 0 && total <= kStreamBytesMax) repairs_.Doubt({key});
  }
}

void Applier::Repair(const Address& master, const std::string& replication_id) {
  // Redis runs a pipeline without interruption if one read delivers it. Both offsets are then
  // equal.
  constexpr size_t kReadKeys = 100;
  const auto succeeded = [&](const auto& result) {
    if (!result && result.error().code == Code::kInvalid) report_.Check(result);
    return result && !report_.stopped();
  };
  const std::vector<Key> doubtful = repairs_.ListDoubtful();
  for (size_t first = 0; first < doubtful.size(); first += kReadKeys) {
    const auto portions = source_.Portions(
        master, std::span(doubtful).subspan(first, std::min(kReadKeys, doubtful.size() - first)));
    if (!succeeded(portions)) return;
    for (const std::span<const Key> keys : *portions) {
      const Result<Values> values = source_.ReadValues(master, keys);
      if (!succeeded(values) || values->before.replication_id != replication_id ||
          values->after.replication_id != replication_id) {
        return;
      }
      Replace(values->commands);
      for (const auto& [key, error] : values->errors) {
        report_.Fail(key, "it must be read from the old server again, which says " + error);
      }
      for (const Key& key : keys)
        repairs_.OnReplaced(key, values->before.offset, values->after.offset);
    }
  }
}

}  // namespace copier
