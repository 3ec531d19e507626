// Reports the progress of replica and slot moves, and answers operators' requests, such as CLUSTER
// DRAIN, when they have taken effect.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/info/node_status.h"
#include "server/node/membership.h"

namespace server {

class Rebalancing {
 public:
  Rebalancing(const Settings& settings, ShardGroup& shards, const Membership& membership)
      : settings_(settings), shards_(shards), membership_(membership) {}

  void Drain(const std::string& name, MembershipApi::Until until, MembershipApi::Done done);
  void Maintain(uint64_t seconds, MembershipApi::Done done);
  void GiveUp(const std::vector<std::string>& names,
              std::function<void(MembershipApi::GivenUp)> done);
  void Resize(const ResizeRequest& request, MembershipApi::Done done);
  void Tick(uint64_t now_ms, bool stopping);
  bool idle() const { return waiters_.empty(); }
  // The present numbers for `partitions` and `replication-factor`.
  std::map<std::string, std::string> SettingsInForce() const;
  uint64_t slot_moves() const { return slot_moves_; }  // Any thread may call it.

  std::optional<RebalanceStatus> Status() const;  // Nullopt on a single server.
  // CLUSTER REBALANCE STATUS: the fields, and a line with the target nodes of each moving
  // partition.
  std::string StatusText() const;

 private:
  struct Waiter {
    // Returns nullopt while the request is pending, and then its error or nothing.
    std::function<std::optional<std::string>()> outcome;
    MembershipApi::Done done;
  };

  void CountSlotMoves();
  std::string SlotLines() const;

  const Settings& settings_;
  ShardGroup& shards_;
  const Membership& membership_;
  std::vector<Waiter> waiters_;
  uint64_t polled_ms_ = 0;
  std::atomic<uint64_t> slot_moves_ = 0;
  bool awaits_resize_ = false;
};

}  // namespace server
