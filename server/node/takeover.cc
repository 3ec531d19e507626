#include "server/node/takeover.h"

#include <algorithm>
#include <cerrno>
#include <optional>

#include "server/node/instance_directory.h"
#include "server/node/saves.h"
#include "server/node/start_check.h"
#include "server/platform/acl/sha256.h"
#include "server/platform/logging/logging.h"
#include "storage/disk/data_directory.h"
#include "storage/disk/file.h"
#include "storage/disk/small_file.h"

namespace server {
namespace {

constexpr int64_t kUnknownFileTime = INT64_MIN;
constexpr char kEndOfStopRecord[] = " end\n";  // The file may be torn.

// The file `imported` records nanoseconds from the start of 2174, the epoch of libstdc++'s files.
int64_t FileTimeOf(const storage::Result<storage::PathFacts>& facts) {
  constexpr int64_t kEpochNs = 6'437'664'000'000'000'000;
  return facts ? facts->modified_ns - kEpochNs : kUnknownFileTime;
}

// For a directory, returns the time of its newest file. Returns nullopt if there is no file.
std::optional<int64_t> ModifiedAt(const std::string& path) {
  const storage::Disk& disk = storage::SystemDisk();
  const auto facts = disk.Describe(path);
  // An unreadable file counts as present, so that loading it reports the cause.
  if (!facts && facts.error().number != EACCES) return std::nullopt;
  if (!facts || facts->kind != storage::PathFacts::Kind::kDirectory) return FileTimeOf(facts);
  const auto names = disk.List(path);
  if (!names || names->empty()) return std::nullopt;
  int64_t newest = kUnknownFileTime;
  for (const std::string& name : *names)
    newest = std::max(newest, FileTimeOf(disk.Describe(path + "/" + name)));
  return newest;
}

int64_t InodeChangedAt(const std::string& path) {
  return storage::SystemDisk().Describe(path).value_or(storage::PathFacts()).changed_ns;
}

bool IsPresent(const std::string& path) { return ModifiedAt(path).has_value(); }

// Changes when Redis appends or rewrites, but not when the directory is copied. Empty: no files.
std::string FingerprintOfAof(const Settings& settings) {
  if (settings.appendfilename.empty()) return "";
  const std::string folder = settings.dir + "/" + settings.appenddirname;
  std::vector<std::string> names =
      storage::SystemDisk().List(folder).value_or(std::vector<std::string>());
  std::erase_if(names, [&](const std::string& name) {
    return !name.starts_with(settings.appendfilename + ".");
  });
  std::ranges::sort(names);
  std::string fingerprint = FingerprintOfDump(settings.dir + "/" + settings.appendfilename);
  for (const std::string& name : names) fingerprint += FingerprintOfDump(folder + "/" + name);
  return fingerprint;
}

// Counts the servers that have their data in `dir`, or returns SIZE_MAX if that is unknown.
size_t CountInstances(const std::string& dir) {
  const auto names = storage::SystemDisk().List(dir);
  if (!names) return SIZE_MAX;
  return static_cast<size_t>(std::ranges::count_if(*names, [&dir](const std::string& name) {
    return name == "node.meta" ||
           (name.ends_with(".d") && IsPresent(dir + "/" + name + "/node.meta"));
  }));
}

// For a new node of a cluster. A store that started empty would answer as if the keys were lost.
bool MayIgnoreRedisFiles(const Settings& settings) {
  const std::vector<std::string> files = FilesOfRedis(settings);
  const auto found = std::ranges::find_if(files, IsPresent);
  if (found == files.end()) return true;
  const std::string message =
      *found +
      " is not read by a node of a cluster: move it out of 'dir'; if the cluster is new and should "
      "have these keys, then run loomcache-copy-from-redis FILE URL";
  // Another instance may have saved the file.
  if (settings.maxmemory_policy == MaxmemoryPolicy::kNoEviction &&
      CountInstances(settings.dir) == 0) {
    logging::Error("{}", message);
    return false;
  }
  logging::Warn("{}", message);
  return true;
}

}  // namespace

bool Takeover::Plan() {
  directory_ = InstanceDirectory(settings_);
  const bool is_used =
      IsPresent(directory_ + "/node.meta") || IsPresent(directory_ + "/checkpoints");
  if (settings_.cluster_enabled) return is_used || MayIgnoreRedisFiles(settings_);
  first_start_ = !is_used || IsPresent(marker());
  if (!settings_.import_file.empty()) {
    if (!PlanImport()) return false;
  } else if (first_start_) {
    path_ = ChooseRedisFile();
  } else if (WasDumpReplaced() && !(settings_.appendonly && settings_.appendonly_is_given)) {
    return PlanRestore();
  } else if (settings_.appendonly && WasAofChanged()) {
    logging::Error(
        "the append-only files in {} were changed while this server was stopped: to load them, "
        "start in a directory that holds nothing else; to keep this server's data, move them away",
        settings_.dir);
    return false;
  } else {
    WarnOfIgnoredFiles();
  }
  if (MayOnlyRead(settings_)) return true;

  storage::Status status = ForgetStop();
  if (status && first_start_ && !path_.empty()) {
    status = disk_.MakeDirectory(directory_);
    if (status) status = storage::WriteSmallFile(marker(), path_ + "\n");
  } else if (status && IsPresent(marker())) {
    status = disk_.Remove(marker());
  }
  if (!status) logging::Error("{}", status.error().what);
  return status.has_value();
}

bool Takeover::PlanImport() {
  const std::string& path = settings_.import_file;
  const auto modified = ModifiedAt(path);
  if (modified) identity_ = fmt::format("{} {}", *modified, path);
  const std::string imported = storage::ReadSmallFile(directory_ + "/imported");
  // The file may have been removed since, or replaced by a save.
  const bool same = !modified || imported == identity_ || IsLastDump({path, directory_});
  if (!first_start_ && imported.ends_with(" " + path) && same) {
    logging::Warn("{} was imported by an earlier start, and is not read again", path);
    return true;
  }
  if (!modified) logging::Error("cannot import {}: there is no such file", path);
  path_ = path;
  return modified.has_value();
}

bool Takeover::WasAofChanged() const {
  const std::string record = storage::ReadSmallFile(stop_record());
  if (!record.ends_with(kEndOfStopRecord)) return false;
  const std::string fingerprint = FingerprintOfAof(settings_);
  return !fingerprint.empty() &&
         record.substr(record.find('\n') + 1) != acl::Sha256(fingerprint) + kEndOfStopRecord;
}

bool Takeover::WasDumpReplaced() const {
  const std::string record = storage::ReadSmallFile(stop_record());
  const std::string fingerprint = settings_.dbfilename.empty() ? "" : FingerprintOfDump(dump());
  if (fingerprint.empty() || IsLastDump({dump(), directory_}) || MayShareDump()) return false;
  return record.ends_with(kEndOfStopRecord) ? !record.starts_with(fingerprint)
                                            : IsDumpNewerThanSaves();
}

// After a crash. A server without a log loads its last save, and the file takes the place of that.
bool Takeover::IsDumpNewerThanSaves() const {
  if (settings_.appendonly || settings_.save.empty() || settings_.rdb_save != RdbSave::kYes)
    return false;
  const auto meta = storage::DecodeNodeMeta(storage::ReadSmallFile(directory_ + "/node.meta"));
  // A chmod makes a file look new, although it has been loaded already.
  const std::string loaded = storage::ReadSmallFile(directory_ + "/restored");
  return loaded != DumpAndLastSave() && meta && meta->keeps == storage::Keeps::kNothing &&
         IsPresent(directory_ + "/saved") &&
         InodeChangedAt(dump()) >= InodeChangedAt(directory_ + "/checkpoints");
}

std::string Takeover::DumpAndLastSave() const {
  return FingerprintOfDump(dump()) + storage::ReadSmallFile(directory_ + "/saved");
}

// Instances in one `dir` that differ only in their append-only files write the same RDB file.
bool Takeover::MayShareDump() const { return CountInstances(settings_.dir) > 1; }

// Redis loads the file unless `appendonly` is yes. The two servers' defaults differ, so without
// that setting either choice may lose the data that the operator wants.
bool Takeover::PlanRestore() {
  if (settings_.appendonly) {
    logging::Error(
        "{} was replaced while this server was stopped: to load it, start in a directory that "
        "holds nothing else; to keep this server's data, move the file or set 'appendonly yes'",
        dump());
    return false;
  }
  logging::Warn("{} was replaced since this server last saved, and replaces its data", dump());
  path_ = dump();
  restores_ = true;
  return true;
}

storage::Status Takeover::ForgetStop() const {
  return IsPresent(stop_record()) ? disk_.Remove(stop_record()) : storage::Status();
}

// Without the record, as on a full disk, the next start only warns of another file.
void Takeover::OnStopped() const {
  if (settings_.cluster_enabled || MayOnlyRead(settings_) || restores_ || IsPresent(marker()))
    return;
  if (MayShareDump()) return;
  const std::string rdb = IsPresent(dump()) ? FingerprintOfDump(dump()) : "none\n";
  if (rdb.empty()) return;
  (void)storage::WriteSmallFile(stop_record(),
                                rdb + acl::Sha256(FingerprintOfAof(settings_)) + kEndOfStopRecord);
}

std::string Takeover::ChooseRedisFile() const {
  const std::string rdb = dump();
  const std::string folder = settings_.dir + "/" + settings_.appenddirname;
  const std::string manifest = folder + "/" + settings_.appendfilename + ".manifest";
  const std::string aof =
      IsPresent(manifest) ? manifest : settings_.dir + "/" + settings_.appendfilename;
  const bool has_rdb = !settings_.dbfilename.empty() && IsPresent(rdb);
  if (settings_.appendfilename.empty() || !IsPresent(aof)) return has_rdb ? rdb : "";

  // The default of `appendonly` differs from Redis's, so it does not show which file is current.
  const bool is_stale = has_rdb && ModifiedAt(aof == manifest ? folder : aof) < ModifiedAt(rdb);
  if (settings_.appendonly && (settings_.appendonly_is_given || !is_stale)) return aof;
  logging::Warn("{} is not read, because 'appendonly yes' is not set", aof);
  return has_rdb ? rdb : "";
}

// With Redis, operators restore a backup by replacing its files. Or Redis itself has run here
// again.
void Takeover::WarnOfIgnoredFiles() const {
  const std::string meta = directory_ + "/node.meta";
  for (const std::string& path : FilesOfRedis(settings_)) {
    const bool changed =
        ModifiedAt(path) > ModifiedAt(meta) || InodeChangedAt(path) > InodeChangedAt(meta);
    if (!changed || IsLastDump({path, directory_})) continue;
    logging::Warn(
        "{} has changed, but is not read, because this server has data of its own: to restore it, "
        "start in a directory that holds nothing else",
        path);
  }
}

void Takeover::Start(NodeCounters& counters) {
  if (!path_.empty()) ++counters.partitions_loading;
}

void Takeover::Tick(NodeCounters& counters, const HostTable& hosts, DataLoader& loader) {
  if (path_.empty() || started_ || counters.partitions_loading != 1) return;
  started_ = true;
  const PartitionHost* host = hosts.FindStarted(0);
  if (host == nullptr) return;  // The process is stopping.
  const size_t keys = restores_ ? 0 : host->keyspace().size();
  // The marker may have outlived its load, or an older release may have served here since.
  if (keys != 0 && settings_.import_file.empty()) {
    logging::Warn("{} is not read, because this server has data of its own", path_);
    return OnLoaded(counters, "");
  }
  if (keys != 0) {
    return on_fatal_(fmt::format(
        "cannot import {}: this server has {} keys; use an empty directory or FLUSHALL to replace "
        "them, or loomcache-copy-from-redis to add to them",
        path_, keys));
  }
  loader.Start({.name = path_,
                .load = std::bind_front(LoadRedisData, path_),
                .done = [this, &counters](const std::string& error) { OnLoaded(counters, error); },
                .durable = !MayOnlyRead(settings_),
                .unsaved = !settings_.import_file.empty(),
                // An import is never repeated, so it must be whole.
                .may_evict = settings_.import_file.empty()});
}

// After a failure LOADING stays, so that no client and no save sees an empty server.
void Takeover::OnLoaded(NodeCounters& counters, const std::string& error) {
  if (!error.empty()) return on_fatal_("cannot load Redis's data: " + error);
  storage::Status status;
  if (!MayOnlyRead(settings_)) {
    if (!identity_.empty()) status = storage::WriteSmallFile(directory_ + "/imported", identity_);
    if (status && restores_)
      status = storage::WriteSmallFile(directory_ + "/restored", DumpAndLastSave());
    if (status && first_start_) status = disk_.Remove(marker());
    if (status) status = ForgetStop();
  }
  if (!status) return on_fatal_(status.error().what);
  restores_ = false;
  --counters.partitions_loading;
}

}  // namespace server
