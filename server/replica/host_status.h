// Tracks whether a PartitionHost is quiet or lost, and lets its components report to the owner.
#pragma once

#include <string>
#include <utility>

#include "server/replica/host_owner.h"

namespace server {

class HostStatus {
 public:
  HostStatus(PartitionHost& host, HostOwner& owner) : host_(host), owner_(owner) {}

  HostOwner& owner() const { return owner_; }
  PartitionHost& host() const { return host_; }  // Identifies the host in calls to the owner.
  void RequestFlush() { owner_.OnActive(host_); }
  void Report(const std::string& event) { owner_.Report(host_, /*error=*/false, event); }

  // Reports the first reason only. See HostOwner::OnLost.
  void Lose(const std::string& reason) {
    if (!std::exchange(lost_, true)) owner_.OnLost(host_, reason);
  }
  bool lost() const { return lost_; }

  // A component clears the flag when it gets work that needs a full Tick.
  void set_quiet(bool quiet) { quiet_ = quiet; }
  bool quiet() const { return quiet_; }

 private:
  PartitionHost& host_;
  HostOwner& owner_;
  bool quiet_ = false;
  bool lost_ = false;
};

}  // namespace server
