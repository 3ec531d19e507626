// Lets a follower load its values before it takes over in a planned handover
// (docs/internals/tiering.md). The leader goes on serving meanwhile.
#pragma once

#include <cstdint>
#include <utility>

#include "server/partition/execution/partition_state.h"
#include "server/partition/host/tiering/tier_message.h"
#include "server/partition/replica/host_owner.h"

namespace server {

class WarmHandover {
 public:
  static constexpr uint64_t kWaitMsMax = 2000;

  WarmHandover(HostStatus& status, PartitionState& state, const SendTierMessage& send)
      : status_(status), state_(state), send_(send) {}

  // The leader's side. Without `waits`, every successor counts as warm.
  void set_waits(bool waits) { waits_ = waits; }
  // Call it until it returns true, and then hand over. It asks the successor to warm up.
  bool IsWarm(raft::NodeId successor);
  bool IsAsked(raft::NodeId replica) const;  // And its time to warm up has not ended.
  void OnWarm(raft::NodeId node);

  // The successor's side.
  void OnAsked(raft::NodeId node);
  bool expects_to_lead() const { return state_.monotonic_ms() < expects_until_ms_; }
  bool TakeNewRequest() { return std::exchange(has_new_request_, false); }
  void ReportWarm();  // To the leader, if that waits for it.

 private:
  struct Attempt {
    raft::Term term = 0;
    uint64_t began_ms = 0;
    uint64_t asked_ms = 0;
    raft::NodeId node = raft::kNobody;
    bool is_warm = false;
  };

  HostStatus& status_;
  PartitionState& state_;
  const SendTierMessage& send_;
  bool waits_ = false;
  Attempt attempt_;
  uint64_t expects_until_ms_ = 0;
  bool has_new_request_ = false;
  raft::NodeId waiting_node_ = raft::kNobody;
};

}  // namespace server
