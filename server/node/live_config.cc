#include "server/node/live_config.h"

#include <sys/resource.h>

#include <algorithm>
#include <cstdint>
#include <ctime>
#include <memory>
#include <string_view>
#include <utility>

#include "base/ascii.h"
#include "resp/writer.h"
#include "server/admin/http_server.h"
#include "server/call/replies.h"
#include "server/io/tls_context.h"
#include "server/logging/logging.h"
#include "server/node/start_check.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr uint64_t kWatchFilesEveryMs = 2000;
constexpr int64_t kWarnBeforeS = 7 * 24 * 3600;

// File descriptors that clients cannot take: for log segments, RocksDB and peers.
constexpr rlim_t kReservedFiles = 128;

bool TouchesTls(const std::vector<std::string_view>& names_and_values) {
  for (size_t i = 0; i < names_and_values.size(); i += 2) {
    const std::string_view name = names_and_values[i];
    if (name.size() > 4 && base::EqualsIgnoreCase(name.substr(0, 4), "tls-")) return true;
  }
  return false;
}

// Raises the limit on open files for maxclients, as far as the system allows. Returns the number of
// clients that fit.
int64_t RaiseFileLimit(const Settings& settings) {
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) != 0) return settings.maxclients;
  const rlim_t reserved =
      kReservedFiles + (settings.http_port == 0 ? 0 : HttpServer::kConnectionsMax);
  const rlim_t wanted = static_cast<rlim_t>(settings.maxclients) + reserved;
  if (files.rlim_cur < wanted) {
    rlimit raised = files;
    raised.rlim_cur = std::min(wanted, files.rlim_max);
    if (setrlimit(RLIMIT_NOFILE, &raised) == 0) files = raised;
  }
  return static_cast<int64_t>(files.rlim_cur > 2 * reserved ? files.rlim_cur - reserved : reserved);
}

}  // namespace

bool Certificates::Load(std::string& error) {
  if (!TlsContext::IsWanted(settings_)) return true;
  // Take the fingerprint first, so that a file that changes during the load is read again.
  std::string fingerprint = TlsContext::Fingerprint(settings_);
  std::shared_ptr<const TlsContext> loaded = TlsContext::Make(settings_, error);
  if (!loaded) return false;
  fingerprint_ = std::move(fingerprint);
  expires_s_ = loaded->expires_s();
  if (loaded->expires_s() < std::time(nullptr) + kWarnBeforeS) {
    logging::Warn("a TLS certificate of this node ends in {} hours",
                  (loaded->expires_s() - std::time(nullptr)) / 3600);
  }
  shards_.OnAll([loaded](Shard& shard) { shard.loop().SetTls(loaded); });
  return true;
}

void Certificates::Tick(uint64_t now_ms) {
  if (!fingerprint_ || now_ms - checked_ms_ < kWatchFilesEveryMs) return;
  checked_ms_ = now_ms;
  std::string fingerprint = TlsContext::Fingerprint(settings_);
  if (fingerprint == fingerprint_) return;
  std::string error;
  if (Load(error)) {
    logging::Info("TLS certificates were exchanged");
  } else {
    // Warn once for each state of the files. An update may be only half written.
    fingerprint_ = std::move(fingerprint);
    logging::Warn("TLS goes on with the certificates that it has: {}", error);
  }
}

void ApplyLogLevel(const Settings& settings) {
  switch (settings.loglevel) {
    case LogLevel::kDebug:
      return logging::SetLevel(logging::Level::kDebug);
    case LogLevel::kVerbose:
    case LogLevel::kNotice:
      return logging::SetLevel(logging::Level::kInfo);
    case LogLevel::kWarning:
      return logging::SetLevel(logging::Level::kWarn);
  }
}

bool LiveConfig::Start() {
  ApplyLimits();
  (void)oom_score_.Apply(config_.settings());  // A failure is only logged, as in Redis.
  const std::string fault = ApplyRenames(config_.settings(), shards_.shared().command_names);
  if (!fault.empty()) logging::Error("{}", fault);
  return fault.empty();
}

std::string LiveConfig::Get(const std::vector<std::string>& patterns, int resp_version) const {
  const std::vector<std::string_view> views(patterns.begin(), patterns.end());
  const Config::NamesAndValues found = config_.Get(views);
  std::string reply;
  resp::Writer writer(reply, resp_version);
  writer.Map(found.size());
  for (const auto& [name, value] : found) {
    writer.Bulk(name);
    writer.Bulk(value);
  }
  return reply;
}

tl::expected<void, std::string> LiveConfig::Set(const ConfigApi::Pairs& pairs) {
  std::vector<std::string_view> flat;
  for (const auto& [name, value] : pairs) {
    flat.push_back(name);
    flat.push_back(value);
  }
  const Config before = config_;
  const Config::SetResult result = config_.Set(flat);
  if (!result) return tl::unexpected(result.error());
  const bool sets_oom_score =
      config_.settings().oom_score_adj != before.settings().oom_score_adj ||
      config_.settings().oom_score_adj_values != before.settings().oom_score_adj_values;
  const auto refuse = [&](std::string_view name, const std::string& why) {
    config_ = before;
    if (sets_oom_score) (void)oom_score_.Apply(before.settings());
    return tl::unexpected("ERR CONFIG SET failed (possibly related to argument '" +
                          std::string(name) + "') - " + why);
  };
  if (const int64_t possible = RaiseFileLimit(config_.settings());
      config_.settings().maxclients != before.settings().maxclients &&
      config_.settings().maxclients > possible) {
    return refuse("maxclients",
                  "The operating system is not able to handle the specified number of clients, try "
                  "with " +
                      std::to_string(possible));
  }
  if (sets_oom_score && !oom_score_.Apply(config_.settings())) {
    return refuse("oom-score-adj",
                  "Failed to apply new oom_score_adj configuration, check server logs.");
  }
  std::string why;
  if (TouchesTls(flat) && !certificates_.Load(why)) {
    logging::Warn("TLS goes on with the certificates that it has: {}", why);
    return refuse(flat[0], "Unable to update TLS configuration. Check server logs.");
  }
  if (!storage_.SaveDurability()) {
    return refuse("appendfsync",
                  "The node cannot write down that it keeps less from now on: its disk is full or "
                  "fails");
  }
  for (const std::string& warning : config_.TakeWarnings()) logging::Warn("{}", warning);
  Publish();
  users_.OnSettings(before.settings(), config_.settings());
  return {};
}

void LiveConfig::SetMaster(std::optional<MasterAddress> master) {
  config_.SetMaster(std::move(master));
  Publish();
}

std::string LiveConfig::Rewrite() {
  const Settings& settings = config_.settings();
  if (settings.aclfile.empty() && !settings.cluster_enabled) {
    auto lines = users_.Lines(settings.requirepass);
    if (!lines.empty() || !settings.users.empty()) config_.SetUsers(std::move(lines));
  }
  const auto result = config_.Rewrite();
  return result ? commands::OkReply() : commands::ErrorReply(result.error());
}

void LiveConfig::ApplyLimits() {
  const Settings& settings = config_.settings();
  if (const int64_t possible = RaiseFileLimit(settings); possible < settings.maxclients) {
    logging::Warn("maxclients is {} and not {}: the limit on open files allows no more", possible,
                  settings.maxclients);
    config_.LimitClients(possible);
  }
  SharedState& shared = shards_.shared();
  shared.clients.set_count_max(settings.maxclients);
  shared.move_bandwidth.set_bytes_per_second(static_cast<uint64_t>(settings.rebalance_bandwidth));
}

void LiveConfig::Publish() {
  ApplyLimits();
  ApplyLogLevel(config_.settings());
  shards_.OnAll([settings = Snapshot()](Shard& shard) { shard.SetSettings(settings); });
}

}  // namespace server
