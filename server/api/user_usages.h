// The load of each user on this node. Any thread may use it. Commands do not: a connection adds
// its own counts now and then (UsageAccount).
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "server/api/usage.h"

namespace server {

// It is sent in lists, so it cannot gain members.
struct UserUsage {
  std::string user = {};  // Empty for the users that have found no row of their own.
  uint64_t connections = 0;
  uint64_t closed_connections = 0;
  Usage total = {};
  RecentUsage recent = {};  // Between the last two samples.

  static auto Fields(auto& self) {
    return std::tie(self.user, self.connections, self.closed_connections, self.total, self.recent);
  }
};

class UserUsages {
 public:
  // Beyond it, a new user replaces the one that has been without connections for the longest time.
  static constexpr size_t kUsersMax = 256;
  static constexpr size_t kNameBytesMax = 128;  // Longer names are cut.

  class Row {
    friend class UserUsages;

    UserUsage now_;
    UserUsage at_reset_;
    Usage at_sample_;
    uint64_t left_ = 0;  // The number of its last Leave.
  };

  Row& Join(std::string_view user);  // The row is valid until Leave.
  void Add(Row& row, const Usage& usage);
  void Leave(Row& row, bool closes);

  void Sample(uint64_t now_ms);
  void Reset();  // CONFIG RESETSTAT
  // Ordered by name.
  enum class Since { kStart, kReset };
  std::vector<UserUsage> Read(Since since) const;

 private:
  bool MakeRoom();

  mutable std::mutex mutex_;
  std::map<std::string, Row, std::less<>> rows_;
  uint64_t leaves_ = 0;
  uint64_t sampled_ms_ = 0;
};

}  // namespace server
