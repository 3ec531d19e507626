#include "server/platform/config/config.h"

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <filesystem>
#include <map>
#include <system_error>

#include "server/platform/config/adapted_values.h"
#include "server/platform/config/conflicts.h"
#include "server/platform/config/glob.h"
#include "server/platform/config/process_values.h"
#include "server/platform/config/sources.h"
#include "server/platform/config/suggestion.h"
#include "server/platform/config/version.h"

namespace server {
namespace {

constexpr int64_t kClusterPortOffset = 10000;  // As in Redis Cluster.

constexpr const char* kImmutable = "can't set immutable config";

std::unexpected<ConfigError> Refuse(const std::string& why) {
  return std::unexpected(
      ConfigError{"*** FATAL CONFIG ERROR (LoomCache " + std::string(kVersion) + ") ***\n" + why});
}

// Appended to kNotMemory at startup. CONFIG SET replies with Redis's text only.
constexpr std::string_view kMemoryUnits =
    ": a number of bytes, or one with k, m, g, t (powers of 1000), kb, mb, gb, tb, Ki, Mi, Gi or "
    "Ti (powers of 1024)";

void Clear(const Setting& setting, Settings& settings) {
  const auto* const special = std::get_if<SpecialKind>(&setting.kind);
  if (special != nullptr && special->clear != nullptr) special->clear(settings);
}

size_t IndexOf(const Setting& setting) {
  return static_cast<size_t>(&setting - AllSettings().data());
}

void SetValidValue(const Setting& setting, const std::string& value, Settings& to) {
  Clear(setting, to);
  const std::string fault = SetFromArguments(setting, Arguments(&value, 1), to);
  assert(fault.empty());
}

void CopyValue(const Setting& setting, const Settings& from, Settings& to) {
  SetValidValue(setting, FormatExactly(setting, from), to);
}

bool IsDefault(const Setting& setting, const Settings& settings) {
  Settings defaults;
  const std::string text(setting.default_text);
  (void)SetFromArguments(setting, Arguments(&text, 1), defaults);
  return FormatValue(setting, defaults) == FormatValue(setting, settings);
}

std::string Contradiction(std::string_view one, std::string_view other, const Settings& settings) {
  return "'" + FormatLine(*FindSetting(one), settings) + "' contradicts '" +
         FormatLine(*FindSetting(other), settings) + "'";
}

int64_t ClampHz(int64_t hz) { return std::clamp<int64_t>(hz, 1, 500); }  // As Redis does.

}  // namespace

std::string ConfigSetError(std::string_view name, const std::string& why) {
  return "ERR CONFIG SET failed (possibly related to argument '" + std::string(name) + "') - " +
         why;
}

Config::Config() : origins_(AllSettings().size(), Origin::kDefault) {
  for (const Setting& setting : AllSettings()) {
    if (setting.is_refused() || (setting.only_in_files && setting.takes_many())) continue;
    const std::string text(setting.default_text);
    const std::string fault = SetFromArguments(setting, Arguments(&text, 1), settings_);
    assert(fault.empty());  // The table's defaults are within its own limits.
  }
}

std::expected<Config, ConfigError> Config::Load(const Sources& sources,
                                                const ClusterSource& cluster) {
  const auto command_line = ReadCommandLine(sources.arguments);
  if (!command_line) return std::unexpected(command_line.error());

  Config config;
  std::vector<Directive> file_directives;
  if (!command_line->file.empty()) {
    Directives read = ReadConfigFile(command_line->file);
    if (!read) return std::unexpected(read.error());
    file_directives = std::move(*read);
    // Rewrite must find the file after the server changes its working directory.
    std::error_code ignored;
    config.file_ = std::filesystem::absolute(command_line->file, ignored).string();
  }
  if (command_line->reads_standard_input && sources.standard_input != nullptr) {
    Directives read = ReadConfigStream(*sources.standard_input, "standard input");
    if (!read) return std::unexpected(read.error());
    file_directives.insert(file_directives.end(), read->begin(), read->end());
  }
  auto environment = ReadEnvironment(sources.environment);
  if (!environment) return std::unexpected(environment.error());
  config.warnings_ = std::move(environment->warnings);

  std::vector<Directive> argument_directives = command_line->directives;
  PreferNodeZone({&file_directives, &environment->directives, &argument_directives});
  if (auto applied = config.Apply(file_directives, Origin::kFile); !applied) {
    return std::unexpected(applied.error());
  }
  if (auto applied = config.Apply(environment->directives, Origin::kEnvironment); !applied) {
    return std::unexpected(applied.error());
  }
  if (auto applied = config.Apply(argument_directives, Origin::kCommandLine); !applied) {
    return std::unexpected(applied.error());
  }
  if (auto settled = config.SettleWith(sources, cluster); !settled)
    return std::unexpected(settled.error());
  std::vector<const Setting*> given;
  for (const Setting& setting : AllSettings()) {
    if (config.OriginOf(setting) != Origin::kDefault) given.push_back(&setting);
  }
  config.WarnOfIgnored(given);
  config.configured_ = config.settings_;
  config.configured_origins_ = config.origins_;
  return config;
}

Config::Origin& Config::OriginOf(const Setting& setting) { return origins_[IndexOf(setting)]; }

std::expected<void, ConfigError> Config::Apply(const std::vector<Directive>& directives,
                                               Origin origin) {
  for (const Directive& directive : directives) {
    const Setting* const setting = FindSetting(directive.args[0]);
    if (setting == nullptr && IsModuleSetting(directive.args[0])) {
      warnings_.push_back("'" + directive.args[0] +
                          "' has no effect: the built-in modules have no settings");
      continue;
    }
    if (setting == nullptr) {
      const std::string hint = SuggestSetting(directive.args[0], origin == Origin::kCommandLine);
      return std::unexpected(
          BadDirective(directive, "Bad directive or wrong number of arguments" + hint));
    }
    // Lines of one source add to a list. The next source replaces it.
    if (OriginOf(*setting) != origin) Clear(*setting, settings_);
    std::vector<std::string> values(directive.args.begin() + 1, directive.args.end());
    if (std::string warning = AdaptValues(*setting, values); !warning.empty()) {
      warnings_.push_back(std::move(warning));
    }
    std::string fault = SetFromArguments(*setting, values, settings_);
    if (fault == kNotMemory) fault += kMemoryUnits;
    if (!fault.empty()) return std::unexpected(BadDirective(directive, fault));
    OriginOf(*setting) = origin;
  }
  return {};
}

std::expected<void, ConfigError> Config::SettleWith(const Sources& sources,
                                                    const ClusterSource& cluster) {
  const Config given = *this;
  auto settled = Settle(sources, cluster.recall ? cluster.recall(settings_) : SettingValues());
  if (!settled || !cluster.ask) return settled;
  const auto of_cluster = cluster.ask(settings_);
  if (!of_cluster) return Refuse(of_cluster.error());
  if (of_cluster->empty()) return {};
  *this = given;
  if (settled = Settle(sources, *of_cluster); !settled) return settled;
  for (const auto& [name, value] : *of_cluster) {
    const Setting& setting = *FindSetting(name);
    if (FormatValue(setting, settings_) == value) continue;
    return Refuse("cannot join with '" + FormatLine(setting, settings_) + "': the cluster has '" +
                  value + "'");
  }
  return {};
}

// cluster-allow-join and cluster-join make a cluster node of a server without seeds.
std::string Config::SettleGrowth(const SettingValues& of_cluster) {
  const auto is_given = [this](std::string_view name) {
    return OriginOf(*FindSetting(name)) != Origin::kDefault;
  };
  const bool joins = !settings_.cluster_join.empty();
  const bool has_founders = !settings_.seeds.empty() || settings_.bootstrap_expect != 0 ||
                            settings_.discovery == DiscoveryKind::kEnv;
  if (joins && (has_founders || settings_.discovery == DiscoveryKind::kDns))
    return "'cluster-join' excludes 'seeds', 'discovery' and 'bootstrap-expect'";
  const bool founds = settings_.cluster_allow_join && !has_founders;
  if (!joins && !founds && of_cluster.empty()) return {};
  if (is_given("cluster-enabled") && !settings_.cluster_enabled) {
    if (joins || founds)
      return Contradiction(joins ? "cluster-join" : "cluster-allow-join", "cluster-enabled",
                           settings_);
    return "'cluster-enabled no': " + settings_.dir +
           " belongs to a node of a cluster, which cannot become a single server again";
  }
  settings_.cluster_enabled = true;
  if (settings_.partitions_auto && !has_founders) settings_.partitions = 1;
  if (!is_given("cluster-view")) settings_.cluster_view = ClusterView::kOneRedis;
  for (const auto& [name, value] : of_cluster) {
    const Setting* const setting = FindSetting(name);
    if (setting == nullptr) return "the cluster has an unknown setting '" + name + "'";
    if (is_given(name)) continue;
    const std::string fault = SetFromArguments(*setting, Arguments(&value, 1), settings_);
    if (!fault.empty()) return "the cluster's '" + name + "': " + fault;
  }
  return {};
}

// Fills in defaults that depend on other settings, and checks for conflicts.
std::expected<void, ConfigError> Config::Settle(const Sources& sources,
                                                const SettingValues& of_cluster) {
  std::string fault = SettleGrowth(of_cluster);
  if (fault.empty()) fault = SettleView();
  if (fault.empty()) fault = FillFromEnvironment(sources.environment, settings_);
  if (!fault.empty()) return Refuse(fault);
  settings_.hz = ClampHz(settings_.hz);
  if (settings_.heartbeat_interval_ms * 2 > settings_.election_timeout_ms) {
    return Refuse(
        "'heartbeat-interval-ms' must be at most half of 'election-timeout-ms', or every "
        "lost message would cause an election");
  }
  // As in Redis, `dir` becomes the working directory, so relative paths start there.
  std::error_code ignored;
  const std::filesystem::path directory = std::filesystem::absolute(settings_.dir, ignored);
  settings_.dir = (directory / "").lexically_normal().parent_path().string();
  if (settings_.cluster_enabled) SettleCluster();
  settings_.cpu_limit = sources.cpu_limit;
  SettleThreads(sources.cores);
  if (settings_.profile == Profile::kCache) UseCacheDefaults();
  settings_.http_bind_is_given = OriginOf(*FindSetting("http-bind")) != Origin::kDefault;
  NoteGivenWalSize();
  settings_.appendonly_is_given = OriginOf(*FindSetting("appendonly")) != Origin::kDefault;
  if (!settings_.import_file.empty()) {
    settings_.import_file =
        std::filesystem::absolute(settings_.import_file, ignored).lexically_normal().string();
    OriginOf(*FindSetting("import")) = Origin::kDefault;  // Rewrite must not make it permanent.
  }
  // No seeds would help a node with a master or a file to import, so that fault is named first.
  const bool is_filled = settings_.replicaof || !settings_.import_file.empty();
  if (settings_.cluster_enabled && !is_filled)
    fault = FaultOfDiscovery(settings_, !of_cluster.empty());
  if (fault.empty()) fault = FaultOfSettings(settings_);
  if (!fault.empty()) return Refuse(fault);
  return {};
}

// The values remain defaults, so Rewrite leaves them out, and a shared value overrides them.
void Config::UseCacheDefaults() {
  for (const Setting& setting : AllSettings()) {
    const std::optional<std::string_view> value = CacheDefaultOf(setting);
    if (OriginOf(setting) == Origin::kDefault && value)
      SetValidValue(setting, std::string(*value), settings_);
  }
}

std::string Config::SettleView() {
  if (!settings_.one_redis()) return {};
  const auto is_default = [this](std::string_view name) {
    return OriginOf(*FindSetting(name)) == Origin::kDefault;
  };
  if (is_default("cluster-enabled")) settings_.cluster_enabled = true;
  // These clients do not retry, so the wait covers a lost machine and a split vote.
  if (is_default("cluster-election-wait")) settings_.cluster_election_wait = 3000;
  if (settings_.cluster_enabled) return {};
  return Contradiction("cluster-view", "cluster-enabled", settings_);
}

void Config::SettleCluster() {
  if (OriginOf(*FindSetting("appendfsync")) == Origin::kDefault) {
    settings_.appendfsync =
        AppendFsync::kAlways;  // An acknowledged write is on a majority's disks.
  }
  if (settings_.tls_replication && !settings_.tls_cluster) {
    settings_.tls_cluster = true;
    warnings_.emplace_back(
        "'tls-replication yes' turns on 'tls-cluster': the same links carry both");
  }
  if (settings_.cluster_port == 0) {
    const int64_t base = settings_.port != 0 ? settings_.port : settings_.tls_port;
    settings_.cluster_port = base + kClusterPortOffset;
    if (std::string warning = WarningOfSeeds(settings_); !warning.empty())
      warnings_.push_back(std::move(warning));
  }
  if (settings_.bootstrap_expect == 0) {
    settings_.bootstrap_expect = static_cast<int64_t>(settings_.seeds.size());
  }
}

// A single server executes one command at a time. In a cluster, each thread has a log of up to two
// segments, and links to all nodes. I/O threads leave one core to the log and the kernel.
void Config::SettleThreads(int64_t cores) {
  constexpr int64_t kAutomaticThreadsMax = 8;
  settings_.cores = cores;
  threads_are_auto_ = settings_.threads == kAutomaticThreads;
  if (threads_are_auto_)
    settings_.threads = settings_.cluster_enabled ? std::min(cores, kAutomaticThreadsMax) : 1;
  io_threads_are_auto_ = settings_.io_threads == kAutomaticThreads;
  if (io_threads_are_auto_)
    settings_.io_threads =
        std::max(std::min(cores - 1, 1 + kAutomaticThreadsMax), settings_.threads);
}

// Emits one warning per reason, which lists all affected settings.
void Config::WarnOfIgnored(const std::vector<const Setting*>& settings) {
  constexpr std::string_view kNoCluster = "this is a single server, see cluster-enabled";
  std::map<std::string_view, std::string> names_by_reason;
  for (const Setting* setting : settings) {
    const auto* const ignored = std::get_if<IgnoredKind>(&setting->kind);
    const bool lacks_cluster = !settings_.cluster_enabled && IsClusterSetting(*setting);
    if ((ignored == nullptr && !lacks_cluster) || warned_of_.contains(setting)) continue;
    if (IsDefault(*setting, settings_)) continue;  // A file may repeat defaults.
    warned_of_.insert(setting);
    std::string& names = names_by_reason[ignored != nullptr ? ignored->why : kNoCluster];
    names.append(names.empty() ? "'" : ", '").append(setting->name).append("'");
  }
  for (const auto& [why, names] : names_by_reason) {
    const bool is_one = names.find(',') == std::string::npos;
    warnings_.push_back(names + (is_one ? " has no effect: " : " have no effect: ") +
                        std::string(why));
  }
}

Config::NamesAndValues Config::Get(std::span<const std::string_view> patterns) const {
  NamesAndValues found;
  const auto add_if_wanted = [&](std::string_view name, const Setting& setting) {
    const bool wanted = std::any_of(patterns.begin(), patterns.end(), [&](std::string_view p) {
      return GlobMatch(p, name, GlobCase::kInsensitive);
    });
    if (wanted) found.emplace_back(name, FormatValue(setting, settings_));
  };
  for (const Setting& setting : AllSettings()) {
    if (setting.is_refused() || setting.only_in_files) continue;
    add_if_wanted(setting.name, setting);
    if (!setting.alias.empty()) add_if_wanted(setting.alias, setting);
  }
  return found;
}

Config::SetResult Config::Set(std::span<const std::string_view> names_and_values) {
  if (names_and_values.empty() || names_and_values.size() % 2 != 0) {
    return std::unexpected(std::string("ERR syntax error"));
  }
  // Redis validates all names before any value.
  std::vector<const Setting*> named;
  for (size_t i = 0; i < names_and_values.size(); i += 2) {
    const std::string_view name = names_and_values[i];
    const Setting* const setting = FindSetting(name);
    if (setting == nullptr || setting->only_in_files) {
      return std::unexpected("ERR Unknown option or number of arguments for CONFIG SET - '" +
                             std::string(name) + "'");
    }
    if (!setting->is_refused() && setting->when == When::kAtStart) {
      return std::unexpected(ConfigSetError(name, kImmutable));
    }
    if (std::find(named.begin(), named.end(), setting) != named.end()) {
      return std::unexpected(ConfigSetError(name, "duplicate parameter"));
    }
    named.push_back(setting);
  }

  Settings changed = settings_;
  for (size_t i = 0; i < named.size(); ++i) {
    const std::string value(names_and_values[2 * i + 1]);
    Clear(*named[i], changed);
    const std::string fault = SetFromArguments(*named[i], Arguments(&value, 1), changed);
    if (!fault.empty()) return std::unexpected(ConfigSetError(names_and_values[2 * i], fault));
    if (named[i]->when == When::kAtStartHere &&
        FormatValue(*named[i], changed) != FormatValue(*named[i], settings_)) {
      return std::unexpected(ConfigSetError(names_and_values[2 * i], kImmutable));
    }
  }
  // Otherwise CONFIG REWRITE could also write a file that prevents startup.
  if (const std::string fault = FaultOfHttp(changed); !fault.empty()) {
    return std::unexpected(ConfigSetError("http-data", fault));
  }
  if (const std::string fault = FaultOfZone(changed); !fault.empty()) {
    return std::unexpected(ConfigSetError("node-zone", fault));
  }
  if (changed.one_redis() != settings_.one_redis()) {
    return std::unexpected(ConfigSetError("cluster-view", "'one-redis' is fixed at the start"));
  }
  changed.hz = ClampHz(changed.hz);
  settings_ = std::move(changed);
  for (const Setting* setting : named) OriginOf(*setting) = Origin::kConfigSet;
  NoteGivenWalSize();
  WarnOfIgnored(named);
  return named;
}

std::string Config::Adopt(std::string_view name, const std::optional<std::string>& value) {
  if (!IsSharedSetting(name)) return value ? "this version does not share that setting" : "";
  const Setting& setting = *FindSetting(name);
  if (value) {
    const std::string_view pair[] = {name, *value};
    if (const SetResult set = Set(pair); !set) return set.error();
    OriginOf(setting) = Origin::kShared;
  } else if (OriginOf(setting) == Origin::kShared) {
    CopyValue(setting, configured_, settings_);
    OriginOf(setting) = configured_origins_[IndexOf(setting)];
  }
  return {};
}

void Config::NoteGivenWalSize() {
  settings_.checkpoint_wal_size_is_given =
      OriginOf(*FindSetting("checkpoint-wal-size")) != Origin::kDefault;
}

void Config::FollowProfile(Profile profile) {
  for (const std::string_view name : {"maxmemory-policy", "heal-with-misses"}) {
    const Setting& setting = *FindSetting(name);
    if (configured_origins_[IndexOf(setting)] != Origin::kDefault) continue;
    const auto value = profile == Profile::kCache ? *CacheDefaultOf(setting) : setting.default_text;
    SetValidValue(setting, std::string(value), configured_);
    if (OriginOf(setting) == Origin::kDefault) CopyValue(setting, configured_, settings_);
  }
}

void Config::LimitDefaultSegmentSize(int64_t bytes) {
  if (OriginOf(*FindSetting("wal-segment-size")) == Origin::kDefault)
    settings_.wal_segment_size = std::min(settings_.wal_segment_size, bytes);
}

SettingValues Config::Configured() const {
  SettingValues values;
  for (const Setting& setting : AllSettings()) {
    if (IsStoredByCluster(setting) && configured_origins_[IndexOf(setting)] != Origin::kDefault)
      values.emplace(setting.name, FormatExactly(setting, configured_));
  }
  return values;
}

void Config::SetMaster(std::optional<MasterAddress> master) {
  settings_.replicaof = std::move(master);
  OriginOf(*FindSetting("replicaof")) = Origin::kConfigSet;
}

void Config::SetUsers(std::vector<std::vector<std::string>> users) {
  settings_.users = std::move(users);
  OriginOf(*FindSetting("user")) = Origin::kConfigSet;
}

std::expected<void, std::string> Config::Rewrite() {
  if (file_.empty()) {
    return std::unexpected(std::string("ERR The server is running without a config file"));
  }
  Settings written = settings_;
  if (threads_are_auto_) written.threads = kAutomaticThreads;
  if (io_threads_are_auto_) written.io_threads = kAutomaticThreads;
  std::vector<NewLine> lines;
  for (size_t i = 0; i < origins_.size(); ++i) {
    if (origins_[i] < Origin::kCommandLine) continue;
    const Setting& setting = AllSettings()[i];
    lines.push_back({.setting = &setting, .line = FormatLine(setting, written)});
  }
  if (auto rewritten = RewriteConfigFile(file_, lines); !rewritten) {
    return std::unexpected("ERR Rewriting config file: " + rewritten.error());
  }
  for (const NewLine& line : lines) {
    // The environment and the command line will override the file again.
    Origin& origin = configured_origins_[IndexOf(*line.setting)];
    if (!IsStoredByCluster(*line.setting) || origin > Origin::kFile) continue;
    CopyValue(*line.setting, settings_, configured_);
    origin = Origin::kFile;
  }
  return {};
}

}  // namespace server
