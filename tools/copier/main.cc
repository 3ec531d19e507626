// loomcache-copy-from-redis: chooses how to copy, and turns errors into messages.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "tools/command_line.h"
#include "tools/copier/file_copy.h"
#include "tools/copier/live_copy.h"
#include "tools/copier/scan_copy.h"

namespace copier {
namespace {

constexpr char kSummary[] =
    "Copies all data from Redis or Valkey to LoomCache: from files, or from a server\n"
    "while clients keep writing to it.\n";
constexpr char kNotes[] = R"(Examples:
  loomcache-copy-from-redis dump.rdb redis://new:6379
  loomcache-copy-from-redis redis://old:6379 redis://new:6379 --follow

Either side may be a cluster: name any of its nodes. The URL selects passwords
and TLS: redis://user:password@host, rediss://host?ssl_ca_certs=ca.crt.
Databases, functions and times to live are copied; users are not (ACL SAVE
writes a file that `aclfile` reads). Exits with 1 if something was not copied.

The tool acts as a replica of each master (PSYNC), and keeps their snapshots and
its backlog in TMPDIR. To move clients, wait for "in step", stop the writers,
and press Ctrl-C: the tool finishes at the masters' current offsets. If Sentinel
watches the old server, send SENTINEL REMOVE to every Sentinel before you pause
or stop that server. Do not move slots of a Redis cluster meanwhile; the tool
reports that and exits.

If PSYNC is refused, as on managed services, the tool uses SCAN, DUMP and
keyspace events, which miss FLUSHDB, FLUSHALL and SWAPDB. If CONFIG is blocked
too, first set notify-keyspace-events to AE in the service's own parameters.)";

struct Arguments {
  std::string old_place;
  std::string new_place;
  bool follows = false;
  bool replaces = false;
  bool scans = false;
};

bool IsUrl(const std::string& text) { return text.find("://") != std::string::npos; }

Result<client::Url> ReadUrl(const std::string& text) {
  if (IsUrl(text)) return client::ParseUrl(text);
  const std::string shown = text.substr(text.rfind('@') + 1);  // Without a password.
  return Fail(Code::kInvalid, shown + " is not a URL: write redis://host:port");
}

// Returns the number of evicted keys for each process of the new server.
std::map<std::string, int64_t> CountEvictions(Keyspace& keyspace) {
  std::map<std::string, int64_t> counts;
  for (const Info& info : keyspace.AskMasters())
    counts[Field(info, "run_id")] = NumberField(info, "evicted_keys");
  return counts;
}

void CopyServer(const Arguments& arguments, Keyspace& keyspace, Report& report) {
  const Result<client::Url> url = ReadUrl(arguments.old_place);
  if (!report.Check(url)) return;
  Result<Source> source = Source::Open(*url);
  if (!source) return report.Stop("the old server: " + source.error().what);
  if (source->IsWatchedBySentinel()) {
    Warn(
        "Sentinel watches the old server. Send SENTINEL REMOVE to every Sentinel before CLIENT "
        "PAUSE or a shutdown. "
        "Otherwise it promotes a replica, whose writes are missing from the copy");
  }
  const Sides sides{.source = *source, .keyspace = keyspace, .report = report};
  const std::string refusal = arguments.scans ? "" : CopyAsReplica(sides, arguments.follows);
  if (!arguments.scans && refusal.empty()) return;
  Warn((refusal.empty() ? "" : refusal + ": ") + kLimitsOfScan);
  CopyByScan(sides, arguments.follows);
}

void CopyPath(const std::string& path, Keyspace& keyspace, Report& report) {
  const storage::Result<std::vector<server::RedisFile>> files = server::OpenRedisFiles(path);
  if (files) return CopyFiles(*files, keyspace, report);
  const bool may_be_server = path.find(':') != std::string::npos;
  report.Stop(files.error().what + (may_be_server ? ". Name a server as redis://host:port" : ""));
}

void Copy(const Arguments& arguments, Report& report) {
  const bool is_live = IsUrl(arguments.old_place);
  if (!is_live && (arguments.follows || arguments.scans)) {
    return report.Stop("--follow and --scan need a running server, named as redis://host:port");
  }
  const Result<client::Url> url = ReadUrl(arguments.new_place);
  if (!report.Check(url)) return;
  Result<Target> target = Target::Open(*url, {.name = "the new server",
                                              .advice = kBeginAnew,
                                              .can_repair = is_live,
                                              .is_cancelled = [&] { return report.stopped(); }});
  if (!target) return report.Stop("the new server: " + target.error().what);
  const Result<bool> holds_keys = target->HoldsKeys();
  if (!report.Check(holds_keys)) return;
  if (*holds_keys && !arguments.replaces) {
    return report.Stop(
        "the new server holds keys already: those of the same name would be lost (--replace)");
  }
  Keyspace keyspace(*target, report, *holds_keys);
  const std::map<std::string, int64_t> before = CountEvictions(keyspace);
  is_live ? CopyServer(arguments, keyspace, report)
          : CopyPath(arguments.old_place, keyspace, report);
  int64_t evicted = 0;
  for (const auto& [process, count] : CountEvictions(keyspace)) {
    if (before.contains(process)) evicted += std::max<int64_t>(count - before.at(process), 0);
  }
  if (evicted > 0)
    report.Stop("the new server has evicted " + std::to_string(evicted) +
                " keys meanwhile: raise its maxmemory");
}

int Main(int argc, char** argv) {
  Arguments arguments;
  CLI::App app(kSummary, "loomcache-copy-from-redis");
  app.add_option("OLD", arguments.old_place,
                 "A URL, an RDB file, an append-only file, a manifest or its directory")
      ->required();
  app.add_option("NEW", arguments.new_place, "A URL")->required();
  app.add_flag("--follow", arguments.follows, "Keep copying changes until Ctrl-C or SIGTERM");
  app.add_flag("--replace", arguments.replaces, "Copy although the new server holds keys already");
  app.add_flag("--scan", arguments.scans,
               "Use SCAN and DUMP, so that the old server does not fork");
  app.footer(kNotes);
  command_line::ParseOrExit(app, argc, argv);
  CatchSignals();
  Report report;
  Copy(arguments, report);
  return report.Conclude();
}

}  // namespace
}  // namespace copier

int main(int argc, char** argv) { return copier::Main(argc, argv); }
