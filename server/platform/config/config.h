// Loads the server's settings, and implements CONFIG GET, SET and REWRITE.
//
// Each source overrides the earlier ones: defaults, the file, the environment (LOOMCACHE_<NAME>,
// with '_' for '-'), the command line. An unknown, malformed or conflicting setting prevents
// startup, and the error says where it was set. A Redis or Valkey setting that this server ignores
// causes a warning.
//
//   std::expected<Config, ConfigError> config = Config::Load({.arguments = ..., ...});
//   listen(config->settings().port);
#pragma once

#include <expected>
#include <functional>
#include <istream>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/platform/config/config_file.h"
#include "server/platform/config/setting_table.h"
#include "server/platform/config/settings.h"

namespace server {

// The error reply of CONFIG SET.
std::string ConfigSetError(std::string_view name, const std::string& why);

class Config {
 public:
  struct Sources {
    std::vector<std::string> arguments = {};    // Without the program's name.
    std::vector<std::string> environment = {};  // All variables, as "NAME=value".
    std::istream* standard_input = nullptr;     // Read if an argument is "-".
    int64_t cores = 1;                          // For `threads auto`.
    double cpu_limit = 1;
  };

  // Supplies the defaults that come from the node's cluster.
  struct ClusterSource {
    // Those in the data directory. It gets the settings as they were given.
    std::function<SettingValues(const Settings&)> recall = nullptr;
    // Those of the cluster that the node is about to join, or why it cannot start. It gets valid
    // settings. A setting that was given must have the cluster's value.
    std::function<std::expected<SettingValues, std::string>(const Settings&)> ask = nullptr;
  };

  [[nodiscard]] static std::expected<Config, ConfigError> Load(const Sources& sources,
                                                               const ClusterSource& cluster);
  [[nodiscard]] static std::expected<Config, ConfigError> Load(const Sources& sources) {
    return Load(sources, {});
  }

  // The reference is valid as long as the Config. Set updates the values.
  const Settings& settings() const { return settings_; }

  // CONFIG GET. Returns each setting that matches a pattern, once.
  using NamesAndValues = std::vector<std::pair<std::string, std::string>>;
  NamesAndValues Get(std::span<const std::string_view> patterns) const;

  // CONFIG SET. Applies all pairs or none. Returns the named settings for the server to act on, or
  // the error reply ("ERR ...").
  using SetResult = std::expected<std::vector<const Setting*>, std::string>;
  [[nodiscard]] SetResult Set(std::span<const std::string_view> names_and_values);

  // Uses the cluster's value of a shared setting. Nullopt returns from such a value to the
  // configured one. Returns the error, or an empty string.
  std::string Adopt(std::string_view name, const std::optional<std::string>& value);
  // Takes the defaults that can drop keys from the cluster's profile instead of this node's.
  void FollowProfile(Profile profile);
  void LimitDefaultSegmentSize(int64_t bytes);  // Does nothing if wal-segment-size is set.
  // The shared settings and `requirepass`, if the file, the environment or the command line names
  // them, with the values that they give. Only Rewrite changes them.
  SettingValues Configured() const;

  // Returns each warning from Load and Set once. The caller logs them, because logging itself
  // depends on the settings.
  std::vector<std::string> TakeWarnings() { return std::exchange(warnings_, {}); }

  // Lowers maxclients to the system's limit.
  void LimitClients(int64_t possible) { settings_.maxclients = possible; }

  void SetAvailableMemory(int64_t bytes, bool in_container) {
    settings_.available_memory = bytes;
    settings_.in_container = in_container;
  }

  void SetMaster(std::optional<MasterAddress> master);  // REPLICAOF

  // Records the current users for Rewrite.
  void SetUsers(std::vector<std::vector<std::string>> users);

  // CONFIG REWRITE. Writes the values from the command line, Set and Adopt to the file, but not
  // values from the environment. Returns the error reply ("ERR ...").
  [[nodiscard]] std::expected<void, std::string> Rewrite();

  const std::string& file() const { return file_; }  // Absolute; empty without one.

 private:
  enum class Origin { kDefault, kFile, kEnvironment, kCommandLine, kConfigSet, kShared };

  Config();
  std::expected<void, ConfigError> Apply(const std::vector<Directive>& directives, Origin origin);
  std::expected<void, ConfigError> SettleWith(const Sources& sources, const ClusterSource& cluster);
  std::expected<void, ConfigError> Settle(const Sources& sources, const SettingValues& of_cluster);
  // These two return the error, or an empty string.
  std::string SettleGrowth(const SettingValues& of_cluster);
  std::string SettleView();
  void SettleCluster();
  void SettleThreads(int64_t cores);
  void NoteGivenWalSize();
  void UseCacheDefaults();
  void WarnOfIgnored(const std::vector<const Setting*>& settings);
  Origin& OriginOf(const Setting& setting);

  Settings settings_;
  std::vector<Origin> origins_;  // In the order of AllSettings.
  Settings configured_;          // See Configured.
  std::vector<Origin> configured_origins_;
  bool threads_are_auto_ = false;  // Settings::threads has the outcome.
  bool io_threads_are_auto_ = false;
  std::string file_;
  std::vector<std::string> warnings_;
  std::set<const Setting*> warned_of_;  // Ignored settings that were already reported.
};

}  // namespace server
