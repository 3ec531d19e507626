// Empties a replica's damaged value files (docs/internals/tiering.md). It loads the values that can
// still be read, and asks the peers for the others. It also answers the peers' requests.
//
// A peer's value counts only if it has the checksum of the lost record. So it does not matter how
// far the peer has come in the log.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/partition/execution/partition.h"
#include "server/partition/host/slot_moves/key_walk.h"
#include "server/tiering/host/tier_message.h"
#include "storage/tier/keyspace/value_tier.h"

namespace server {

class ValueRescue {
 public:
  ValueRescue(Partition& partition, const SendTierMessage& send)
      : partition_(partition), send_(send) {}

  void Begin();  // A pass over all keys.
  void Stop();
  bool running() const { return running_; }
  bool has_failed() const { return has_failed_; }  // The last pass has met a value that stays lost.
  // Without `may_load`, the pass waits, because its values would stay in memory.
  void Tick(bool may_load);
  bool idle() const { return !running_ && requests_.empty(); }

  void OnWanted(raft::NodeId node, const TierMessage& request);
  bool OnValue(const TierMessage& answer);  // Returns true if it has restored a value.

 private:
  struct Suspect {
    int database;
    std::string key;
    storage::ValueTicket ticket;  // Null if the value is in memory.
    uint64_t asked_ms = 0;
  };
  struct Request {
    raft::NodeId node;
    TierMessage message;
    storage::ValueTicket ticket;
  };

  storage::ItemHead* Find(int database, std::string_view key) const;
  bool IsInDamagedFile(const storage::ItemHead& item) const;
  void FindSuspects();
  bool Settle(Suspect& suspect);
  bool AskPeers(const Suspect& suspect);
  bool Answer(Request& request);

  Partition& partition_;
  const SendTierMessage& send_;
  bool running_ = false;
  bool has_failed_ = false;
  KeyWalk walk_;
  std::vector<Suspect> suspects_;
  std::vector<Request> requests_;  // They wait for this replica's disk.
};

}  // namespace server
