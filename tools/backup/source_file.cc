#include "tools/backup/source_file.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <ctime>
#include <utility>

#include "base/json.h"
#include "base/parse_number.h"
#include "storage/keyspace/tiering/value_reference.h"
#include "storage/rdb/decode.h"
#include "storage/rdb/payload.h"
#include "tools/administration/frame/text.h"
#include "tools/backup/batch_workers.h"
#include "tools/backup/gain_estimate.h"
#include "tools/backup/moment_file.h"
#include "tools/backup/setup.h"
#include "tools/copier/rdb_file.h"
#include "tools/copier/staged_restore.h"
#include "tools/inspector/read_only_disk.h"

namespace backup {
namespace {

// A restore reads its file several times, which a pipe does not allow.
Result<std::string> CopyStandardInput(PendingFile& copy) {
  if (isatty(STDIN_FILENO) != 0)
    return Fail("standard input is a terminal; redirect it, or name a file");
  Status status = copy.Create(ScratchFolder());
  std::string buffer(256 << 10, '\0');
  while (status) {
    const ssize_t size = read(STDIN_FILENO, buffer.data(), buffer.size());
    if (size == 0) return copy.path();
    if (size < 0 && errno != EINTR) return SystemFailure("read", "standard input");
    if (size > 0) status = copy.Append({buffer.data(), static_cast<size_t>(size)});
  }
  return std::unexpected(status.error());
}

// The backup's settings precede its keys, and decide how much memory a collection takes.
void ReadThreshold(std::string_view setting, storage::Thresholds& thresholds) {
  constexpr size_t kThresholdMax = 8 << 10;  // A compact value is searched linearly.
  const std::pair<std::string_view, size_t*> rows[] = {
      {"hash-max-listpack-entries ", &thresholds.hash_entries_max},
      {"hash-max-listpack-value ", &thresholds.hash_value_max},
      {"zset-max-listpack-entries ", &thresholds.zset_entries_max},
      {"zset-max-listpack-value ", &thresholds.zset_value_max},
      {"set-max-intset-entries ", &thresholds.set_intset_max},
      {"set-max-listpack-entries ", &thresholds.set_packed_entries},
      {"set-max-listpack-value ", &thresholds.set_packed_value}};
  for (const auto& [name, limit] : rows) {
    if (!setting.starts_with(name)) continue;
    const auto value = base::ParseNumber<size_t>(setting.substr(name.size()));
    if (value) *limit = std::min(*value, kThresholdMax);
  }
}

// Of the keys that have not expired. See SourceFile.
struct MemorySums {
  uint64_t bytes = 0;
  uint64_t movable_bytes = 0;
  GainEstimate movable_gain;
  GainEstimate fixed_gain;
};

// Decodes the value as RESTORE will, and adds it to the sums.
storage::Status Measure(const copier::RdbKey& key, const storage::Thresholds& thresholds,
                        MemorySums& sums) {
  storage::ItemPtr item;
  if (const auto payload = storage::rdb::OpenPayload(key.payload)) {
    storage::rdb::Reader in(payload->value);
    storage::rdb::DecodeOptions options{.thresholds = {}, .memory = base::kUnlimitedMemory};
    options.thresholds = thresholds;
    options.version = payload->version;
    if (key.expire_at_ms > 0) options.expire_at_ms = key.expire_at_ms;
    item = storage::rdb::DecodeItem(key.name, in, options);
  }
  if (!item) {
    return std::unexpected(storage::Error{
        storage::Code::kCorrupt, "the value of '" + key.name.substr(0, 100) + "' is malformed"});
  }
  constexpr size_t kTableBytesPerKey = 10;
  if (key.expire_at_ms == 0 || key.expire_at_ms / 1000 > std::time(nullptr)) {
    sums.bytes += item->memory_bytes() + kTableBytesPerKey;
    if (storage::IsMovable(*item)) sums.movable_bytes += item->value_bytes();
    (storage::IsMovable(*item) ? sums.movable_gain : sums.fixed_gain).Add(*item);
  }
  return {};
}

void AddSums(const MemorySums& sums, SourceFile& source) {
  source.memory_bytes += sums.bytes;
  source.movable_bytes += sums.movable_bytes;
  source.movable_saved_bytes += sums.movable_gain.saved_bytes();
  source.fixed_saved_bytes += sums.fixed_gain.saved_bytes();
}

void NoteKey(const copier::RdbKey& key, SourceFile& source) {
  source.last_database = std::max(source.last_database, key.database);
  source.largest_value_bytes =
      std::max({source.largest_value_bytes, key.payload.size(), key.name.size()});
  const bool is_staged = key.payload.size() >= copier::kStagedPayloadBytesMin;
  source.largest_unstaged_bytes = std::max(
      {source.largest_unstaged_bytes, is_staged ? 0 : key.payload.size(), key.name.size()});
  source.value_bytes += key.payload.size();
  source.last_key = key.name;
  source.has_tags = source.has_tags || !key.tags.empty();
}

Status CheckContents(SourceFile& source, administration::Terminal& terminal) {
  constexpr size_t kKeptBytesMax = 256 << 20;
  administration::ProgressBar bar(terminal);
  const uint64_t size = source.file->Size().value_or(0);
  size_t kept_bytes = 0;
  const auto count = [&](std::string_view text) -> storage::Status {
    kept_bytes += text.size() + sizeof(Fields::value_type);
    if (kept_bytes <= kKeptBytesMax) return {};
    return std::unexpected(storage::Error{storage::Code::kInvalid,
                                          "its functions, users and settings exceed 256 MiB"});
  };
  storage::Thresholds thresholds;
  std::array<MemorySums, BatchWorkers::kWorkers> sums;
  BatchWorkers workers([&](size_t worker, const BatchWorkers::Batch& batch) -> storage::Status {
    for (const copier::RdbKey& key : batch) {
      if (storage::Status status = Measure(key, thresholds, sums[worker]); !status) return status;
    }
    return {};
  });
  server::SourceIndexes indexes;
  copier::RdbVisitor visitor{.indexes = &indexes, .refuses_other_modules = true};
  visitor.aux = [&](std::string_view name, std::string_view value) -> storage::Status {
    if (name != kUserField && name != kSettingField) return {};
    if (storage::Status status = workers.Finish(); !status) return status;  // They read thresholds.
    if (name == kSettingField) ReadThreshold(value, thresholds);
    source.fields.emplace_back(name, value);
    return count(value);
  };
  visitor.library = [&](std::string_view code) {
    source.libraries.emplace_back(code);
    return count(code);
  };
  visitor.key = [&](copier::RdbKey& key) {
    bar.Show("Checking", key.offset, size);
    NoteKey(key, source);
    return workers.Add(std::move(key));
  };
  const auto summary = copier::ReadRdb(*source.file, visitor);
  const storage::Status measured = summary ? workers.Finish() : std::unexpected(summary.error());
  if (!measured) return Fail(source.title + " cannot be restored: " + measured.error().what);
  for (const MemorySums& each : sums) AddSums(each, source);
  if (!summary->slots.empty()) {
    return Fail(source.title + " is not a whole backup: it holds only the slots " +
                summary->slots.substr(0, 200) +
                " of a cluster. Take backups with loomcache-admin backup.");
  }
  if (summary->size != size) {
    return Fail(source.title + " has more data after its RDB part. If it is an append-only file, " +
                "load it with loomcache-copy-from-redis.");
  }
  source.definitions = indexes.Commands();
  source.keys = summary->keys;
  source.warnings.append_range(summary->warnings);
  indexes.AddWarnings(source.warnings);
  return {};
}

Result<std::optional<base::Stamp>> UntilOf(const administration::Arguments& arguments) {
  const std::optional<std::string> text = arguments.Text("until");
  if (!text) return std::nullopt;
  if (const std::optional<base::Stamp> until = ParseMoment(*text)) return until;
  return Fail("--until takes a time such as '2027-01-10 14:05:00', in UTC or with an offset",
              administration::Failure::Kind::kUsage);
}

// Sets the source's title and warnings.
Status WriteMoment(const Location& location, const Catalogue& catalogue,
                   administration::Context& context, PendingFile& file, SourceFile& source) {
  const Result<std::optional<base::Stamp>> until = UntilOf(context.arguments);
  if (!until) return std::unexpected(until.error());
  if (catalogue.empty()) {
    return Fail("there is no continuous backup like " +
                location.archive.PathOf(location.series + "-*.changes"));
  }
  if (!context.arguments.Has("check") && !*until && catalogue.Periods().size() > 1) {
    // The newest period may be that of a cluster that has come back empty.
    source.warnings.push_back("The backup has gaps. " + PeriodsText(catalogue.Periods()));
  }
  const Result<MomentFile> moment = WriteMomentFile(location.archive, catalogue, *until, file);
  if (!moment) return std::unexpected(moment.error());
  source.title = "the moment " + MomentText(moment->moment) + " UTC";
  for (const std::string& fault : moment->warnings)
    source.warnings.push_back(fault + ". An older base was used.");
  return {};
}

// Returns the path to read. It chooses between the folder's dated files and its continuous backup.
Result<std::string> FetchLatest(const Location& location, administration::Context& context,
                                PendingFile& copy, SourceFile& source) {
  const auto names = location.archive.ListAll();
  if (!names) return std::unexpected(names.error());
  std::string dated;
  for (const std::string& name : *names) {
    if (IsDatedName(location.series, name)) dated = std::max(dated, name);
  }
  const Catalogue catalogue(location.series, *names);
  if (context.arguments.Has("check") && !context.arguments.Has("until") && !catalogue.empty()) {
    const auto verified = VerifyPieces(location.archive, catalogue, context.terminal);
    if (!verified) return std::unexpected(verified.error());
    source.warnings.push_back(PeriodsText(*verified));
  }
  const std::vector<Period> periods = catalogue.Periods();
  const auto newest_s =
      static_cast<std::time_t>(periods.empty() ? 0 : periods.back().until / 1'000'000);
  if (!context.arguments.Has("until") && dated > DatedName(location.series, newest_s)) {
    source.title = location.archive.PathOf(dated);
    return location.archive.Fetch(dated, copy);
  }
  if (!context.arguments.Has("until") && catalogue.empty())
    return Fail("there is no backup like " + location.archive.PathOf(location.series + "-*.rdb"));
  Status status = copy.Create(ScratchFolder());
  if (status) status = WriteMoment(location, catalogue, context, copy, source);
  if (!status) return std::unexpected(status.error());
  return copy.path();
}

}  // namespace

Result<SourceFile> OpenSourceFile(const Location& location, administration::Context& context) {
  PendingFile copy;  // The file stays readable after this is closed, because it is open again.
  SourceFile source;
  Result<std::string> path;
  if (location.name.empty()) {
    path = FetchLatest(location, context, copy, source);
  } else if (location.name == "-") {
    source.title = "standard input";
    path = CopyStandardInput(copy);
  } else {
    source.title = location.archive.PathOf(location.name);
    path = location.archive.Fetch(location.name, copy);
  }
  if (!path) return std::unexpected(path.error());
  auto file = inspector::MakeReadOnlyDisk()->Open(*path);
  if (!file) return Fail("cannot read " + file.error().what);
  source.file = std::move(*file);
  if (const Status status = CheckContents(source, context.terminal); !status)
    return std::unexpected(status.error());
  return source;
}

Status WriteOutputFile(const Location& location, administration::Context& context) {
  const std::string path = context.arguments.Text("output").value_or("");
  const auto [folder, name] = SplitPath(path);
  if (name.empty() || IsLocalFolder(path))
    return Fail("--output takes the name of a file", administration::Failure::Kind::kUsage);
  const Archive target(folder, context.arguments.Text("rclone").value_or("rclone"));
  const auto names = location.archive.ListAll();
  if (!names) return std::unexpected(names.error());
  PendingFile file;
  SourceFile source;
  Status status = target.Begin(file);
  if (status)
    status = WriteMoment(location, Catalogue(location.series, *names), context, file, source);
  if (status) status = target.Store(file, name);
  if (!status) return status;
  context.terminal.Print("Wrote " + source.title + " to " + administration::Printable(path) +
                         ".\n");
  for (const std::string& note : source.warnings)
    context.terminal.Print(administration::Printable(note) + "\n");
  context.terminal.PrintJson(
      {{"file", path}, {"source", source.title}, {"notes", source.warnings}});
  return {};
}

}  // namespace backup
