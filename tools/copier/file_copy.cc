#include "tools/copier/file_copy.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "server/transfer/redis/aof_replay.h"
#include "server/transfer/redis/load_errors.h"
#include "server/transfer/redis/rdb_walker.h"
#include "tools/copier/command_stream.h"
#include "tools/copier/indexes.h"
#include "tools/copier/postponed_expiry.h"
#include "tools/copier/rdb_file.h"

namespace copier {
namespace {

constexpr char kFixAof[] = "redis-check-aof --fix cuts the file there, and drops what follows";

using TakeCommand = base::FunctionRef<storage::Status(Command&)>;

std::unexpected<storage::Error> BadFile(const std::string& what) {
  return std::unexpected(storage::Error{storage::Code::kCorrupt, what});
}

Words WordsOf(const server::AofCommand& command) {
  Words words;
  size_t at = 0;
  for (const size_t size : command.sizes)
    words.push_back(command.bytes.substr(std::exchange(at, at + size), size));
  return words;
}

// Returns the offset at which the whole commands and transactions end.
storage::Result<uint64_t> ReadCommands(server::FileInput& input, TakeCommand take) {
  CommandStream stream(static_cast<int64_t>(input.offset()));
  server::AofCommand read;
  std::vector<Command> commands;
  bool is_malformed = false;
  while (!is_malformed && server::ReadAofCommand(input, read)) {
    is_malformed = !stream.Take(WordsOf(read), static_cast<int64_t>(read.offset),
                                static_cast<int64_t>(input.offset()), UnixMs(), commands);
    for (Command& command : commands) {
      if (storage::Status taken = take(command); !taken) return std::unexpected(taken.error());
    }
    commands.clear();
  }
  if (input.error()) return std::unexpected(*input.error());
  if (!is_malformed && (input.reader().ok() || input.truncated())) {
    return stream.in_transaction() ? static_cast<uint64_t>(stream.complete()) : read.offset;
  }
  const bool has_key = read.sizes.size() > 1 && read.bytes.size() >= read.sizes[0] + read.sizes[1];
  const std::string near =
      has_key ? ", near key " +
                    Describe({stream.database(), read.bytes.substr(read.sizes[0], read.sizes[1])})
              : "";
  return BadFile("offset " + std::to_string(read.offset) + near + ": a command is malformed. " +
                 kFixAof);
}

// An error does not name the file.
storage::Result<RdbSummary> ReadFile(const server::RedisFile& file, bool is_last,
                                     const RdbVisitor& visitor, TakeCommand take) {
  constexpr uint64_t kEndMarkBytes = 40;  // `redis-cli --rdb -` leaves them behind the file.
  server::LoadProgress progress;
  server::FileInput input(*file.file, progress);
  const std::string head = input.Peek();
  if (input.error()) return std::unexpected(*input.error());
  RdbSummary whole;
  if (server::HasRdbMagic(head)) {
    storage::Result<RdbSummary> summary = ReadRdb(*file.file, input, visitor);
    if (!summary) return std::unexpected(summary.error());
    whole = std::move(*summary);
    const bool is_hex = input.Peek().find_first_not_of("0123456789abcdef") == std::string::npos;
    if (input.size() - input.offset() == kEndMarkBytes && is_hex) return whole;
  } else if (!head.starts_with('*') && !head.starts_with('#') && !(head.empty() && file.is_aof)) {
    return BadFile(server::DescribeWrongFile(head, "an RDB file or an append-only file"));
  }
  const storage::Result<uint64_t> end = ReadCommands(input, take);
  if (!end) return std::unexpected(end.error());
  if (*end == input.size()) return whole;
  const std::string cut =
      "offset " + std::to_string(*end) + ": the last command or transaction is incomplete";
  if (!is_last) return BadFile(cut + ", but other files follow. " + kFixAof);
  whole.warnings.push_back(cut + ". Its " + std::to_string(input.size() - *end) +
                           " bytes are left out, as with aof-load-truncated");
  return whole;
}

class FileCopy {
 public:
  FileCopy(Keyspace& keyspace, Report& report, bool postpones)
      : keyspace_(keyspace), report_(report), postpones_(postpones), expiry_(keyspace) {}

  void Load(const server::RedisFile& file);
  void Finish();

 private:
  void WriteKeys(std::vector<Command>& batch);
  void Replay(std::vector<Command>& batch);
  std::vector<Reply> Write(std::vector<Command>& batch);
  std::string ApplyWithoutKeys(const Command& command);
  void Refuse(const Command& command, const std::string& why);

  Keyspace& keyspace_;
  Report& report_;
  const bool postpones_;
  PostponedExpiry expiry_;
  server::LibraryCodes libraries_;
  server::SourceIndexes indexes_;
  std::string name_;  // Of the current file.
  int64_t size_ = 0;
};

void FileCopy::Load(const server::RedisFile& file) {
  name_ = file.name;
  size_ = static_cast<int64_t>(file.file->Size().value_or(0));
  Batcher keys([this](std::vector<Command>& batch) { WriteKeys(batch); });
  Batcher commands([this](std::vector<Command>& batch) { Replay(batch); });
  RdbVisitor visitor = RestoreInto(keys, libraries_, report_);
  visitor.indexes = &indexes_;
  const storage::Result<RdbSummary> read =
      ReadFile(file, /*is_last=*/true, visitor, [&](Command& command) -> storage::Status {
        keys.Flush();
        commands.Add(std::move(command));
        return report_.stopped() ? BadFile("stopped") : storage::Status();
      });
  if (!read) return report_.Stop(name_ + ": " + read.error().what);
  keys.Flush();
  commands.Flush();
}

void FileCopy::Finish() {
  if (!report_.stopped()) expiry_.Resume();
  if (report_.stopped() && expiry_.has_postponed()) {
    Warn(
        "the keys loaded so far do not expire: flush the new server, or complete a load with "
        "--replace");
  }
  keyspace_.InstallLibraries(libraries_);
  InstallIndexes(indexes_, keyspace_.target(), report_);
  report_.Say("done");
}

void FileCopy::WriteKeys(std::vector<Command>& batch) {
  const std::vector<Reply> replies = Write(batch);
  report_.copied += replies.size();
  for (size_t at = 0; at < replies.size(); ++at) {
    if (!replies[at].is_error()) continue;
    report_.Fail(
        batch[at].keys[0],
        replies[at].text + " (" + name_ + ", offset " + std::to_string(batch[at].offset) +
            "). Remove the cause and load the file again with --replace, or do without the key");
  }
}

// Stops at the first error, because later commands may depend on the failed one.
void FileCopy::Replay(std::vector<Command>& batch) {
  if (report_.stopped()) return;
  report_.applied += batch.size();
  if (batch[0].keys.empty() && !batch[0].IsScript()) {
    if (const std::string why = ApplyWithoutKeys(batch[0]); !why.empty()) Refuse(batch[0], why);
    return;
  }
  const std::vector<Reply> replies = Write(batch);
  for (size_t at = 0; at < replies.size(); ++at) {
    if (replies[at].is_error()) return Refuse(batch[at], replies[at].text);
  }
}

std::vector<Reply> FileCopy::Write(std::vector<Command>& batch) {
  for (Command& command : batch) {
    if (postpones_ && !expiry_.Postpone(command)) Refuse(command, "the value is damaged");
  }
  std::vector<Reply> replies = keyspace_.Write(batch);
  report_.Progress(std::to_string(100 * batch.back().offset / std::max<int64_t>(size_, 1)) +
                   " % of " + name_);
  return replies;
}

// Returns why the command has failed, or nothing.
std::string FileCopy::ApplyWithoutKeys(const Command& command) {
  if (FollowIndexes(command, indexes_)) return "";
  if (command.Is({"function"})) return ChangeLibraries(command.words, libraries_);
  if (command.Is({"swapdb"})) return keyspace_.Swap(command);
  if (command.ChangesSlots()) return "it belongs to a slot migration";
  if (command.IsFlush()) {
    keyspace_.Flush(SlotSet::All(),
                    command.Is({"flushdb"}) ? std::optional(command.database) : std::nullopt);
    return "";
  }
  if (command.Is({"script"})) {
    const Result<std::vector<Reply>> replies = keyspace_.target().Broadcast(command.words);
    return replies ? "" : replies.error().what;
  }
  const std::vector<Reply> replies = keyspace_.Write({&command, 1});
  return !replies.empty() && replies[0].is_error() ? replies[0].text : "";
}

void FileCopy::Refuse(const Command& command, const std::string& why) {
  const std::string key = command.keys.empty() ? "" : ", key " + Describe(command.keys[0]);
  const char* way_out = IsTransient(why) ? "Load the file again, with --replace"
                                         : "Start a Redis with the file, and copy from there or "
                                           "from the RDB file that SAVE writes";
  report_.Stop(name_ + ", offset " + std::to_string(command.offset) + key + ": cannot apply " +
               base::ToUpper(command.words[0].substr(0, 80)) + ": " + why + ". " + way_out);
}

}  // namespace

storage::Result<CheckedFile> CheckFile(const server::RedisFile& file, bool is_last,
                                       const Report& report) {
  const auto go_on = [&](auto& /*record*/) {
    return report.stopped() ? BadFile("stopped") : storage::Status();
  };
  CheckedFile checked;
  storage::Result<RdbSummary> read = ReadFile(file, is_last, {.key = go_on}, [&](Command& command) {
    checked.has_commands = true;
    return go_on(command);
  });
  if (!read) return BadFile(file.name + ": " + read.error().what);
  checked.warnings = std::move(read->warnings);
  return checked;
}

void CopyFiles(const std::vector<server::RedisFile>& files, Keyspace& keyspace, Report& report) {
  bool has_commands = false;
  for (const server::RedisFile& file : files) {
    const storage::Result<CheckedFile> checked = CheckFile(file, &file == &files.back(), report);
    if (!report.Check(checked)) return;
    has_commands |= checked->has_commands;
    for (const std::string& warning : checked->warnings) Warn(file.name + ": " + warning);
  }
  FileCopy copy(keyspace, report, has_commands);
  for (const server::RedisFile& file : files) {
    if (!report.stopped()) copy.Load(file);
  }
  copy.Finish();
}

}  // namespace copier
