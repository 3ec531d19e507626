// Loads the TLS certificates for all shards, and reloads them when their files change.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "server/shard/shard_group.h"

namespace server {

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

}  // namespace server
