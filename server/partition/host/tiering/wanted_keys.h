// Answers the peers that cannot read a key. ValueRepair is the other side.
#pragma once

#include <cstdint>
#include <vector>

#include "server/partition/execution/partition.h"
#include "server/partition/host/tiering/tier_message.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {

// The last entry that the keyspace reflects. Empty while the keyspace is between two entries.
std::optional<raft::Position> PositionOfKeys(Partition& partition);

class WantedKeys {
 public:
  WantedKeys(Partition& partition, const SendTierMessage& send)
      : partition_(partition), send_(send) {}

  void OnWanted(raft::NodeId node, TierMessage request);
  void Tick();
  bool idle() const { return requests_.empty(); }

 private:
  struct Request {
    raft::NodeId node;
    TierMessage message;
    uint64_t deadline_ms;
    storage::ValueHandle handle = nullptr;
    base::Reservation memory = {};
  };

  bool Answer(Request& request);
  bool Encode(const storage::ItemHead& item, Request& request);

  Partition& partition_;
  const SendTierMessage& send_;
  std::vector<Request> requests_;  // They wait for this replica's log, memory or disk.
};

}  // namespace server
