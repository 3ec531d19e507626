// CONFIG GET, SET and REWRITE. Applies the settings to the process and publishes them to the
// shards.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/node/node_storage.h"
#include "server/node/node_users.h"
#include "server/platform/config/config.h"
#include "server/platform/io/process_scheduling.h"
#include "server/shard/shard_group.h"

namespace server {

// Loads the TLS certificates for all shards, and reloads them when their files change.
class Certificates {
 public:
  Certificates(const Settings& settings, ShardGroup& shards)
      : settings_(settings), shards_(shards) {}

  // Changes nothing on failure. Open connections keep the certificates that they began with.
  bool Load(std::string& error);
  void Tick(uint64_t now_ms);
  // The Unix time at which the first certificate expires, or 0 without TLS. For any thread.
  int64_t expires_s() const { return expires_s_.load(); }

 private:
  const Settings& settings_;
  ShardGroup& shards_;
  std::optional<std::string> fingerprint_;  // Identifies the files that were read last.
  std::atomic<int64_t> expires_s_ = 0;
  uint64_t checked_ms_ = 0;
};

void ApplyLogLevel(const Settings& settings);

class LiveConfig {
 public:
  LiveConfig(Config& config, ShardGroup& shards, NodeStorage& storage, Certificates& certificates,
             NodeUsers& users)
      : config_(config),
        shards_(shards),
        storage_(storage),
        certificates_(certificates),
        users_(users) {}

  // Applies the initial settings, before the shards exist. Logs the cause if it returns false.
  bool Start();
  // An immutable copy for other threads.
  std::shared_ptr<const Settings> Snapshot() const {
    return std::make_shared<const Settings>(config_.settings());
  }

  // Returns a RESP reply. The values in `in_force` replace the configured ones.
  std::string Get(const std::vector<std::string>& patterns, int resp_version,
                  const std::map<std::string, std::string>& in_force) const;
  std::expected<void, std::string> Rewrite();  // A failure has the text of the error reply.
  // Applies all pairs, or none and returns the text of the error reply.
  std::expected<void, std::string> Set(const ConfigApi::Pairs& pairs);

  // Checks the pairs as Set does, and changes nothing. Returns the values that would result.
  std::expected<SettingValues, std::string> Try(const ConfigApi::Pairs& pairs);

  // See Config::Adopt. The node logs a value that it cannot use, and keeps the one that it has.
  using SharedChanges = std::map<std::string, std::optional<std::string>>;
  void Adopt(const SharedChanges& changes);
  void FollowProfile(Profile profile);  // See Config.
  SettingValues Configured() const { return config_.Configured(); }
  const Settings& settings() const { return config_.settings(); }
  uint64_t changes() const { return changes_; }  // Rises when the two above may have changed.

  void SetMaster(std::optional<MasterAddress> master);
  void ReadAvailableMemory();  // Follows a change of the container's limit.

 private:
  std::string SystemRefusal(const Settings& before, const Settings& now);
  void Commit(const Settings& before);
  void ApplyLimits();
  void Publish();

  Config& config_;
  ShardGroup& shards_;
  NodeStorage& storage_;
  Certificates& certificates_;
  NodeUsers& users_;
  OomScore oom_score_;
  uint64_t changes_ = 0;
};

}  // namespace server
