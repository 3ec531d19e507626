// Adds the counts of one connection to those of its user, and works out its recent load.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "server/api/session.h"
#include "server/api/user_usages.h"

namespace server {

class UsageAccount {
 public:
  UsageAccount(UserUsages& users, const Session& session, uint64_t now_ms)
      : users_(users),
        info_(session.info),
        row_(&users.Join(session.login.user)),
        older_{{}, now_ms},
        newer_(older_) {}
  ~UsageAccount() {
    Settle();
    users_.Leave(*row_, /*closes=*/true);
  }
  UsageAccount(const UsageAccount&) = delete;
  UsageAccount& operator=(const UsageAccount&) = delete;

  void Settle() {
    const Usage now = info_.usage();
    if (now != settled_) users_.Add(*row_, now - std::exchange(settled_, now));
  }

  // The read that brings a connection's first AUTH counts for the new user.
  void SwitchTo(std::string_view user) {
    if (info_.commands != 0) Settle();
    users_.Leave(*row_, /*closes=*/false);
    row_ = &users_.Join(user);
  }

  void OnSecond(uint64_t now_ms) {
    constexpr uint64_t kMarkEveryMs = 5000;
    Settle();
    if (now_ms - newer_.time_ms >= kMarkEveryMs) older_ = std::exchange(newer_, {settled_, now_ms});
  }
  // Of the last five to ten seconds.
  RecentUsage Recent(uint64_t now_ms) const {
    constexpr uint64_t kIntervalMsMin = 1000;  // One command of a new client is no high rate.
    return {info_.usage() - older_.usage, std::max(now_ms - older_.time_ms, kIntervalMsMin)};
  }

 private:
  struct Mark {
    Usage usage;
    uint64_t time_ms;
  };

  UserUsages& users_;
  const ClientDetails& info_;
  UserUsages::Row* row_;
  Usage settled_;
  Mark older_;
  Mark newer_;
};

}  // namespace server
