// Clients that cache a database's version under leases and tags, through any node.
//
// A writer raises the version and invalidates a tag. Once that has returned, no read may get an
// older version as fresh from a key with that tag, also while such keys are being renamed or
// copied. The same holds for hashes with expiring fields, which travel in another form.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulation/workloads/client.h"

namespace sim {

class CacheClients {
 public:
  explicit CacheClients(Stage& stage);

  void Start();

 private:
  using Action = void (CacheClients::*)();

  static constexpr size_t kGroups = 2;  // Each has its tag, and all have one in common.

  void Repeat(Action action, Time pause_max);
  void Read();
  void ReadMany();
  void Check(const std::string& key, const std::string& value, uint64_t least);
  void OnLeased(size_t group, const std::string& key, const Reply& reply, uint64_t least);
  void Store(size_t group, const std::string& key, const std::string& token);
  void Invalidate();
  void Rename();
  void StoreHash();
  void ReadHash();
  std::string AnyKeyOf(size_t group);
  // `then` is not called if the reply is lost.
  void Send(const Words& command, std::function<void(const Reply&)> then);

  Stage& stage_;
  Random& random_ = stage_.random;
  uint64_t version_ = 0;
  std::array<uint64_t, kGroups> invalidated_ = {};  // Older versions may not be read.
  // For each hash that was stored, the version at its acknowledgement.
  std::vector<std::optional<uint64_t>> hashes_;
};

}  // namespace sim
