// The command backup: fetches the cluster's RDB file as a replica would, and stores it.
#include <unistd.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/parse_number.h"
#include "server/transfer/redis/indexes/index_writer.h"
#include "tools/administration/frame/text.h"
#include "tools/backup/setup.h"
#include "tools/backup/subcommands.h"
#include "tools/copier/indexes.h"

namespace backup {
namespace {

// Fetches the file into `file`, or to standard output if that is null.
class Download {
 public:
  Download(administration::Context& context, PendingFile* file) : context_(context), file_(file) {}

  uint64_t missing_keys() const { return missing_keys_; }
  bool needs_newer_redis() const { return needs_newer_redis_; }

  // Returns the size.
  Result<uint64_t> Run() {
    constexpr int kAttemptsMax = 5;
    uint64_t fewest_missing = UINT64_MAX;
    for (int attempt = 1;; ++attempt) {
      Status status = Attempt(attempt == 1);
      // The snapshot itself may have found the damage, which the server then repairs from its
      // peers.
      const bool may_improve = missing_keys_ != 0 && missing_keys_ < fewest_missing &&
                               attempt < kAttemptsMax && file_ != nullptr;
      if (status && may_improve) {
        fewest_missing = missing_keys_;
        status = Fail("the server could not read " + std::to_string(missing_keys_) + " keys");
        sleep(2);
      }
      if (status) return written_;
      if (is_final_ || attempt == kAttemptsMax || (file_ == nullptr && written_ > 0))
        return std::unexpected(status.error());
      context_.terminal.Note("Trying again: " + status.error().message);
      sleep(attempt);
      written_ = 0;
      const Status cleared = file_ != nullptr ? file_->Clear() : Status();
      if (!cleared) return std::unexpected(cleared.error());
    }
  }

 private:
  Status Attempt(bool is_first) {
    auto node = context_.connector.Connect();
    is_final_ = !node && is_first;
    if (!node) return std::unexpected(node.error());
    Fields fields;
    if (!context_.arguments.Has("no-users")) {
      if (const auto read = ReadUsers(*node, fields); !read)
        return Failed(read.error(), "read the users", "+acl|list, or use --no-users");
    }
    if (!context_.arguments.Has("no-settings")) {
      if (const auto read = ReadSettings(*node, fields); !read)
        return Failed(read.error(), "read the settings", "+overview, or use --no-settings");
    }
    if (Status status = RefuseRedisCluster(*node); !status) return status;
    std::string indexes;
    if (context_.arguments.Has("redis-indexes")) {
      if (Status status = ReadIndexes(*node, indexes); !status) return status;
    }
    administration::ProgressBar bar(context_.terminal);
    const client::Result<uint64_t> size = Request(*node, bar);
    if (!size) return Failed(size.error(), "get a snapshot", "+sync +replconf");
    RdbRelay relay(*size, fields, std::move(indexes));
    do {
      const auto bytes = node->ReadSome(relay.missing());
      if (!bytes) return Failed(bytes.error(), "receive the snapshot", "");
      const Result<std::string> passed = relay.Pass(*bytes);
      if (!passed) return std::unexpected(passed.error());
      if (Status status = Write(*passed); !status) return status;
      bar.Show("Receiving", *size - relay.missing(), *size, administration::Bytes(written_));
    } while (relay.missing() > 0);
    missing_keys_ = relay.MissingKeys();
    needs_newer_redis_ = relay.NeedsNewerRedis();
    return {};
  }

  Status ReadIndexes(client::Connection& node, std::string& record) {
    const auto list = node.Call({"FT._LIST", "DEFINITIONS"});
    if (!list) return Failed(list.error(), "read the search indexes", "+ft._list");
    auto encoded = server::EncodeRedisIndexes(copier::CommandsIn(*list));
    is_final_ = !encoded;
    if (!encoded) return Fail(encoded.error() + ". Change that, or omit --redis-indexes.");
    record = std::move(*encoded);
    return {};
  }

  // A node of Redis Cluster would send only its own slots, and not say so.
  Status RefuseRedisCluster(client::Connection& node) {
    const auto reply = node.Call({"INFO"});
    if (!reply) return Failed(reply.error(), "read INFO", "+info");
    client::Info info = client::ParseInfo(reply->text);
    if (info["cluster_enabled"] != "1" || info.contains("loomcache_version")) return {};
    is_final_ = true;
    return Fail("this node cannot take a backup of its cluster, because it does not run LoomCache");
  }

  client::Result<uint64_t> Request(client::Connection& node,
                                   administration::ProgressBar& bar) const {
    if (context_.arguments.Has("valkey")) {  // A replica that runs Valkey says the same.
      if (const auto reply = node.Call({"REPLCONF", "version", "9.0.0"}); !reply)
        return std::unexpected(reply.error());
    }
    if (const auto reply = node.Call({"REPLCONF", "rdb-only", "1", "capa", "loomcache-incomplete"});
        !reply)
      return std::unexpected(reply.error());
    if (const auto sent = node.Send({"SYNC"}); !sent) return std::unexpected(sent.error());
    while (true) {
      bar.Show("The server is taking a snapshot", 0, 0);
      const auto line = node.ReadLine();
      if (!line) return std::unexpected(line.error());
      if (line->empty()) continue;
      if (line->front() == '-') return client::Fail(client::Code::kRefused, line->substr(1));
      const auto size = base::ParseNumber<uint64_t>(std::string_view(*line).substr(1));
      if (line->front() == '$' && size > 0U) return *size;
      return client::Fail(client::Code::kLost, "unexpected reply " + line->substr(0, 80));
    }
  }

  Status Write(std::string_view bytes) {
    written_ += bytes.size();
    Status status =
        file_ != nullptr ? file_->Append(bytes) : WriteAll(STDOUT_FILENO, bytes, "standard output");
    is_final_ = !status;
    return status;
  }

  Status Failed(const client::Error& error, const std::string& step, const std::string& rights) {
    const bool lacks_rights = error.what.starts_with("NOPERM");
    is_final_ = lacks_rights || error.what.starts_with("ERR unknown");
    return Fail("cannot " + step + ": " + error.what +
                (lacks_rights ? ". Give the user " + rights + "." : ""));
  }

  administration::Context& context_;
  PendingFile* const file_;
  uint64_t written_ = 0;
  uint64_t missing_keys_ = 0;
  bool needs_newer_redis_ = false;
  bool is_final_ = false;  // Another attempt would fail in the same way.
};

// The backup is good even if the cluster does not learn of it.
void ReportToCluster(administration::Context& context, uint64_t size) {
  auto node = context.connector.Connect();
  std::string why = node ? "" : node.error().message;
  if (node) {
    const auto reply = node->Call({"OVERVIEW", "BACKEDUP", std::to_string(size)});
    if (!reply) why = reply.error().what;
  }
  if (why.empty()) return;
  context.terminal.Note("The backup is good, but the alert on old backups will not know of it: " +
                        why);
}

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
  Download download(context, is_piped ? nullptr : &file);
  const Result<uint64_t> size = download.Run();
  if (!size) return std::unexpected(size.error());
  if (!is_piped) {
    // It must not replace a whole backup, or count as the newest one.
    if (download.missing_keys() != 0) location->name += ".incomplete";
    if (Status status = location->archive.Store(file, location->name); !status) return status;
  }
  const std::string path = is_piped ? "standard output" : location->archive.PathOf(location->name);
  if (download.missing_keys() != 0) {
    return Fail(path + " was written, but lacks " + std::to_string(download.missing_keys()) +
                " keys whose values are unreadable. Older backups are kept. UNREADABLE KEYS names "
                "the keys.");
  }
  if (download.needs_newer_redis()) {
    context.terminal.Note(
        "Valkey cannot load this file, which has deadlines of hash fields or producers of streams "
        "in Redis's format. Use --valkey for a file that it loads.");
  }
  ReportToCluster(context, *size);
  Result<std::vector<std::string>> deleted;
  if (*keep > 0) deleted = DeleteOldBackups(*location, static_cast<size_t>(*keep));
  if (!deleted) return Fail(path + " is good, but old backups remain: " + deleted.error().message);

  const uint64_t duration_ms = base::ReadAwakeMs() - started_ms;
  context.terminal.Print("Wrote " + administration::Bytes(*size) + " to " +
                         administration::Printable(path) + " in " +
                         administration::Duration(duration_ms) + ".\n");
  for (const std::string& name : *deleted) context.terminal.Print("Deleted " + name + ".\n");
  context.terminal.PrintJson(
      {{"file", path}, {"bytes", *size}, {"duration_ms", duration_ms}, {"deleted", *deleted}});
  return {};
}

}  // namespace backup
