// Clients that cache a database's version under leases and tags, through any node.
//
// A writer raises the version and invalidates a tag. Once that has returned, no read may get an
// older version as fresh from a key with that tag, also while such keys are being renamed or
// copied.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "tests/simulation/cluster/cache_counts.h"
#include "tests/simulation/cluster/connector.h"

namespace sim {

class CacheClients {
 public:
  CacheClients(Clients::Environment environment, uint64_t seed);

  void Start();
  void Stop() { stopped_ = true; }
  const CacheCounts& counts() const { return counts_; }

 private:
  using Reply = linearizability::RespValue;
  using Action = void (CacheClients::*)();

  static constexpr size_t kGroups = 2;  // Each has its tag, and all have one in common.

  void Repeat(Action action, Time pause_max);
  void Read();
  void Store(size_t group, const std::string& key, const std::string& token);
  void Invalidate();
  void Rename();
  std::string AnyKeyOf(size_t group);
  // `then` is not called if the reply is lost.
  void Send(const Words& command, std::function<void(const Reply&)> then);

  const Clients::Environment environment_;
  Connector connector_;
  Random& random_ = connector_.random();
  uint64_t version_ = 0;
  std::array<uint64_t, kGroups> invalidated_ = {};  // Older versions may not be read.
  CacheCounts counts_;
  bool stopped_ = false;
};

}  // namespace sim
