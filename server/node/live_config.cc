#include "server/node/live_config.h"

#include <sys/resource.h>

#include <algorithm>
#include <cassert>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "base/ascii.h"
#include "base/clock.h"
#include "resp/writer.h"
#include "server/call/replies.h"
#include "server/node/start_check.h"
#include "server/platform/io/spare_memory.h"
#include "server/platform/io/tls_context.h"
#include "server/platform/logging/logging.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/shard.h"
#include "server/web/http_server.h"

namespace server {
namespace {

constexpr uint64_t kWatchFilesEveryMs = 2000;
constexpr int64_t kWarnBeforeS = 7 * 24 * 3600;

// File descriptors that clients cannot take: for log segments, RocksDB and peers.
constexpr rlim_t kReservedFiles = 128;
constexpr rlim_t kFilesPerIoThread = 4;    // Of its event loop.
constexpr rlim_t kValueFilesMax = 65'536;  // For 4 TB.

constexpr const char* kDurabilityUnsaved =
    "The node cannot write down that it keeps less from now on: its disk is full or fails";

std::vector<std::string_view> Flatten(const ConfigApi::Pairs& pairs) {
  std::vector<std::string_view> flat;
  for (const auto& [name, value] : pairs) flat.insert(flat.end(), {name, value});
  return flat;
}

bool SetsOomScore(const Settings& before, const Settings& now) {
  return now.oom_score_adj != before.oom_score_adj ||
         now.oom_score_adj_values != before.oom_score_adj_values;
}

// Says what to do in place of a CONFIG SET that changes `appendonly`, unless LogStart can do it.
std::string_view StepToChangeLog(const Settings& before, const NodeStorage& storage) {
  if (before.cluster_enabled) {
    return "change it in the configuration of each node, and restart the nodes one by one";
  }
  if (before.appendonly) {
    return "set 'appendonly no' in the configuration, and restart the server, which keeps its "
           "keys. For faster writes, 'appendfsync no' needs no restart";
  }
  if (!storage.is_writable()) {
    return "the data directory could not be written at the start: take a backup, restart with a "
           "writable 'dir' and 'appendonly yes', and restore the backup";
  }
  return {};
}

// Logs the cause, which the reply leaves out.
std::string TlsRefusal(std::string_view name, const std::string& why) {
  logging::Warn("TLS goes on with the certificates that it has: {}", why);
  return ConfigSetError(name, "Unable to update TLS configuration. Check server logs.");
}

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
  const rlim_t reserved = kReservedFiles +
                          kFilesPerIoThread * static_cast<rlim_t>(settings.io_threads - 1) +
                          (settings.http_port == 0 ? 0 : HttpServer::kConnectionsMin);
  // Value files and further HTTP connections get theirs only as far as the hard limit allows, and
  // take none from clients.
  const rlim_t wanted =
      static_cast<rlim_t>(settings.maxclients) * (settings.http_port == 0 ? 1 : 2) + reserved +
      (settings.tiering != TieringMode::kNo ? kValueFilesMax : 512);
  if (files.rlim_cur < wanted) {
    rlimit raised = files;
    raised.rlim_cur = std::min(wanted, files.rlim_max);
    if (setrlimit(RLIMIT_NOFILE, &raised) == 0) files = raised;
  }
  return static_cast<int64_t>(files.rlim_cur > 2 * reserved ? files.rlim_cur - reserved : reserved);
}

// Returns true if it has changed.
bool FollowAvailableMemory(Config& config) {
  const uint64_t container = ContainerMemoryBytes();
  const auto bytes = static_cast<int64_t>(container != 0 ? container : MachineMemoryBytes());
  if (bytes == config.settings().available_memory) return false;
  config.SetAvailableMemory(bytes, /*in_container=*/container != 0);
  return true;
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
  if (loaded->expires_s() < base::ReadUnixSeconds() + kWarnBeforeS) {
    logging::Warn("a TLS certificate of this node ends in {} hours",
                  (loaded->expires_s() - base::ReadUnixSeconds()) / 3600);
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
    case LogLevel::kNothing:
      return logging::SetLevel(logging::Level::kOff);
  }
}

bool LiveConfig::Start() {
  (void)FollowAvailableMemory(config_);
  // Loading begins before the first tick.
  shards_.shared().memory.pool.Update(
      {.parts = MemoryPartsOf(config_.settings()),
       .available_bytes = static_cast<uint64_t>(config_.settings().available_memory)});
  ApplyLimits();
  (void)oom_score_.Apply(config_.settings());  // A failure is only logged, as in Redis.
  const std::string fault = ApplyRenames(config_.settings(), shards_.shared().command_names);
  if (!fault.empty()) logging::Error("{}", fault);
  return fault.empty();
}

std::string LiveConfig::Get(const std::vector<std::string>& patterns, int resp_version,
                            const std::map<std::string, std::string>& in_force) const {
  const std::vector<std::string_view> views(patterns.begin(), patterns.end());
  const Config::NamesAndValues found = config_.Get(views);
  std::string reply;
  resp::Writer writer(reply, resp_version);
  writer.Map(found.size());
  for (const auto& [name, value] : found) {
    const auto actual = in_force.find(std::string(name));
    writer.Bulk(name);
    writer.Bulk(actual != in_force.end() ? actual->second : value);
  }
  return reply;
}

std::expected<void, std::string> LiveConfig::Set(const ConfigApi::Pairs& pairs) {
  const std::vector<std::string_view> flat = Flatten(pairs);
  const Config before = config_;
  if (const Config::SetResult result = config_.Set(flat); !result)
    return std::unexpected(result.error());
  std::string refusal = SystemRefusal(before.settings(), settings());
  if (std::string why; refusal.empty() && TouchesTls(flat) && !certificates_.Load(why))
    refusal = TlsRefusal(flat[0], why);
  if (refusal.empty() && !storage_.SaveDurability())
    refusal = ConfigSetError("appendfsync", kDurabilityUnsaved);
  if (refusal.empty()) {
    Commit(before.settings());
    return {};
  }
  if (SetsOomScore(before.settings(), settings())) (void)oom_score_.Apply(before.settings());
  config_ = before;
  return std::unexpected(refusal);
}

std::expected<SettingValues, std::string> LiveConfig::Try(const ConfigApi::Pairs& pairs) {
  const std::vector<std::string_view> flat = Flatten(pairs);
  Config changed = config_;
  const Config::SetResult named = changed.Set(flat);
  if (!named) return std::unexpected(named.error());
  const Settings& now = changed.settings();
  const std::string refusal = SystemRefusal(settings(), now);
  if (SetsOomScore(settings(), now)) (void)oom_score_.Apply(settings());
  if (!refusal.empty()) return std::unexpected(refusal);
  if (std::string why; TouchesTls(flat) && TlsContext::IsWanted(now) && !TlsContext::Make(now, why))
    return std::unexpected(TlsRefusal(flat[0], why));
  SettingValues values;
  for (const Setting* setting : *named) values.emplace(setting->name, FormatExactly(*setting, now));
  return values;
}

// Asks the operating system for the new limit on open files and the new OOM score. Returns the
// error reply, or an empty string.
std::string LiveConfig::SystemRefusal(const Settings& before, const Settings& now) {
  if (const int64_t possible = RaiseFileLimit(now);
      now.maxclients != before.maxclients && now.maxclients > possible) {
    return ConfigSetError(
        "maxclients",
        "The operating system is not able to handle the specified number of clients, try with " +
            std::to_string(possible));
  }
  if (now.appendonly != before.appendonly) {
    if (const std::string_view step = StepToChangeLog(before, storage_); !step.empty())
      return ConfigSetError("appendonly", std::string(step));
  }
  if (now.tiering != before.tiering && now.tiering != TieringMode::kNo && MayOnlyRead(now))
    return ConfigSetError("tiering", "the data directory cannot be written");
  if (!SetsOomScore(before, now) || oom_score_.Apply(now)) return {};
  return ConfigSetError("oom-score-adj",
                        "Failed to apply new oom_score_adj configuration, check server logs.");
}

void LiveConfig::Adopt(const SharedChanges& changes) {
  const Settings before = settings();
  for (const auto& [name, value] : changes) {
    const Config without = config_;
    std::string fault = config_.Adopt(name, value);
    if (fault.empty() && !storage_.SaveDurability()) {
      config_ = without;
      fault = kDurabilityUnsaved;
    }
    if (!fault.empty()) logging::Error("shared setting {} is not used here: {}", name, fault);
  }
  Commit(before);
}

void LiveConfig::FollowProfile(Profile profile) {
  config_.FollowProfile(profile);
  Publish();
}

void LiveConfig::Commit(const Settings& before) {
  for (const std::string& warning : config_.TakeWarnings()) logging::Warn("{}", warning);
  Publish();
  users_.OnSettings(before, settings());
}

void LiveConfig::SetMaster(std::optional<MasterAddress> master) {
  config_.SetMaster(std::move(master));
  Publish();
}

void LiveConfig::ReadAvailableMemory() {
  if (!FollowAvailableMemory(config_)) return;
  logging::Info("the available memory has changed: bytes={}", config_.settings().available_memory);
  Publish();
}

std::expected<void, std::string> LiveConfig::Rewrite() {
  const Settings& settings = config_.settings();
  if (settings.aclfile.empty() && !settings.cluster_enabled) {
    auto lines = users_.Lines(settings.requirepass);
    if (!lines.empty() || !settings.users.empty()) config_.SetUsers(std::move(lines));
  }
  ++changes_;
  return config_.Rewrite();
}

void LiveConfig::ApplyLimits() {
  const Settings& settings = config_.settings();
  const int64_t possible = RaiseFileLimit(settings);
  constexpr int64_t kValueFilesMin = 16;  // They come out of kReservedFiles.
  const int64_t spare = std::max<int64_t>(possible - settings.maxclients, 0);
  const int64_t for_http =
      settings.http_port == 0
          ? 0
          : std::min(settings.maxclients, settings.tiering == TieringMode::kNo ? spare : spare / 2);
  shards_.shared().http_connections_max =
      HttpServer::kConnectionsMin + static_cast<size_t>(for_http);
  shards_.shared().memory.tier_open_files_max =
      static_cast<int>(std::clamp<int64_t>(spare - for_http, kValueFilesMin, kValueFilesMax));
  if (possible < settings.maxclients) {
    logging::Warn("maxclients is {} and not {}: the limit on open files allows no more", possible,
                  settings.maxclients);
    config_.LimitClients(possible);
  }
  SharedState& shared = shards_.shared();
  shared.clients.set_count_max(settings.maxclients);
  shared.move_bandwidth.set_bytes_per_second(static_cast<uint64_t>(settings.rebalance_bandwidth));
}

void LiveConfig::Publish() {
  assert(shards_.IsCurrent(0));  // With one sender, all shards get the same order.
  ++changes_;
  ApplyLimits();
  ApplyLogLevel(config_.settings());
  shards_.OnAll([settings = Snapshot()](Shard& shard) { shard.SetSettings(settings); });
}

}  // namespace server
