// The command backup: fetches the cluster's RDB file, and stores it.
#include <unistd.h>

#include "base/clock.h"
#include "base/json.h"
#include "tools/administration/frame/text.h"
#include "tools/backup/continuous_backup.h"
#include "tools/backup/download.h"
#include "tools/backup/subcommands.h"

namespace backup {
namespace {

// The new file stays even if a wrong clock has given others a later date.
Result<std::vector<std::string>> DeleteOldBackups(const Location& location, size_t keep) {
  auto names = location.archive.List(location.series);
  if (!names) return names;
  std::erase(*names, location.name);
  names->resize(names->size() - std::min(names->size(), keep - 1));
  for (const std::string& name : *names) {
    if (const Status status = location.archive.Remove(name); !status)
      return std::unexpected(status.error());
  }
  return names;
}

}  // namespace

Status Backup(administration::Context& context) {
  const uint64_t started_ms = base::ReadAwakeMs();
  Result<Location> location = LocationOf(context.arguments, "into");
  if (!location) return std::unexpected(location.error());
  if (context.arguments.Has("continuous")) return BackUpContinuously(context, *location);
  for (const std::string option : {"keep-for", "interval", "new-base"}) {
    if (context.arguments.Has(option))
      return Fail("--" + option + " needs --continuous", administration::Failure::Kind::kUsage);
  }
  const Result<int64_t> keep = context.arguments.Number("keep", 1, 1'000'000, 0);
  if (!keep) return std::unexpected(keep.error());
  if (context.arguments.Has("valkey") && context.arguments.Has("redis-indexes")) {
    return Fail("Valkey cannot load Redis's search indexes: give --valkey or --redis-indexes",
                administration::Failure::Kind::kUsage);
  }

  const bool is_piped = location->name == "-";
  PendingFile file;
  if (is_piped) {
    context.terminal.ReserveStdout();
    if (isatty(STDOUT_FILENO) != 0)
      return Fail("standard output is a terminal; redirect it, or name a file");
  } else {
    if (location->name.empty()) {
      location->name = DatedName(location->series, std::time(nullptr));
      if (Status status = location->archive.MakeFolder(); !status) return status;
    }
    if (Status status = location->archive.Begin(file); !status) return status;
  }
  const Result<Downloaded> download = Download(context, is_piped ? nullptr : &file);
  if (!download) return std::unexpected(download.error());
  if (!is_piped) {
    // It must not replace a whole backup, or count as the newest one.
    if (download->missing_keys != 0) location->name += ".incomplete";
    if (Status status = location->archive.Store(file, location->name); !status) return status;
  }
  const std::string path = is_piped ? "standard output" : location->archive.PathOf(location->name);
  if (download->missing_keys != 0) {
    return Fail(path + " was written, but lacks " + std::to_string(download->missing_keys) +
                " keys whose values are unreadable. Older backups are kept. UNREADABLE KEYS names "
                "the keys.");
  }
  if (download->needs_newer_redis) {
    context.terminal.Note(
        "Valkey cannot load this file, which has deadlines of hash fields or producers of streams "
        "in Redis's format. Use --valkey for a file that it loads.");
  }
  ReportToCluster(context, download->bytes);
  Result<std::vector<std::string>> deleted;
  if (*keep > 0) deleted = DeleteOldBackups(*location, static_cast<size_t>(*keep));
  if (!deleted) return Fail(path + " is good, but old backups remain: " + deleted.error().message);

  const uint64_t duration_ms = base::ReadAwakeMs() - started_ms;
  context.terminal.Print("Wrote " + administration::Bytes(download->bytes) + " to " +
                         administration::Printable(path) + " in " +
                         administration::Duration(duration_ms) + ".\n");
  for (const std::string& name : *deleted) context.terminal.Print("Deleted " + name + ".\n");
  context.terminal.PrintJson({{"file", path},
                              {"bytes", download->bytes},
                              {"duration_ms", duration_ms},
                              {"deleted", *deleted}});
  return {};
}

}  // namespace backup
