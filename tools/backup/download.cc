#include "tools/backup/download.h"

#include <unistd.h>

#include "base/parse_number.h"
#include "server/transfer/redis/indexes/index_writer.h"
#include "tools/administration/frame/text.h"
#include "tools/backup/setup.h"
#include "tools/copier/indexes.h"

namespace backup {
namespace {

class Downloader {
 public:
  Downloader(administration::Context& context, PendingFile* file, const DownloadOptions& options)
      : context_(context), file_(file), options_(options) {}

  Result<Downloaded> Run() {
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
      if (status) return Downloaded{written_, missing_keys_, needs_newer_redis_};
      if (is_final_ || options_.stop.stop_requested() || attempt == kAttemptsMax ||
          (file_ == nullptr && written_ > 0))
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
    if (const auto read = ReadSetup(*node, context_.arguments, fields); !read)
      return Failed(read.error(), "read the users and settings", kSetupRights);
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
    client::Words terms = {"REPLCONF", "rdb-only", "1", "capa", "loomcache-incomplete"};
    if (options_.is_base) terms.insert(terms.end(), {"capa", "loomcache-base"});
    if (const auto reply = node.Call(terms); !reply) return std::unexpected(reply.error());
    if (const auto sent = node.Send({"SYNC"}); !sent) return std::unexpected(sent.error());
    while (!options_.stop.stop_requested()) {
      bar.Show("The server is taking a snapshot", 0, 0);
      const auto line = node.ReadLine();
      if (!line) return std::unexpected(line.error());
      if (line->empty()) continue;
      if (line->front() == '-') return client::Fail(client::Code::kRefused, line->substr(1));
      const auto size = base::ParseNumber<uint64_t>(std::string_view(*line).substr(1));
      if (line->front() == '$' && size > 0U) return *size;
      return client::Fail(client::Code::kLost, "unexpected reply " + line->substr(0, 80));
    }
    return client::Fail(client::Code::kLost, "it was stopped");
  }

  Status Write(std::string_view bytes) {
    if (options_.stop.stop_requested()) return Fail("it was stopped");
    written_ += bytes.size();
    Status status =
        file_ != nullptr ? file_->Append(bytes) : WriteAll(STDOUT_FILENO, bytes, "standard output");
    is_final_ = !status;
    return status;
  }

  Status Failed(const client::Error& error, const std::string& step, std::string_view rights) {
    is_final_ = IsFinal(error);
    return FailureToDo(step, error, rights);
  }

  administration::Context& context_;
  PendingFile* const file_;
  const DownloadOptions& options_;
  uint64_t written_ = 0;
  uint64_t missing_keys_ = 0;
  bool needs_newer_redis_ = false;
  bool is_final_ = false;  // Another attempt would fail in the same way.
};

}  // namespace

Result<Downloaded> Download(administration::Context& context, PendingFile* file,
                            const DownloadOptions& options) {
  return Downloader(context, file, options).Run();
}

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

bool IsFinal(const client::Error& error) {
  return error.what.starts_with("NOPERM") || error.what.starts_with("ERR unknown");
}

std::unexpected<administration::Failure> FailureToDo(const std::string& step,
                                                     const client::Error& error,
                                                     std::string_view rights) {
  const bool lacks_rights = error.what.starts_with("NOPERM");
  return Fail("cannot " + step + ": " + error.what +
              (lacks_rights ? ". Give the user " + std::string(rights) + "." : ""));
}

}  // namespace backup
