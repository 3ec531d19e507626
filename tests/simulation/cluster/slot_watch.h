// Checks the invariants of moving slots (docs/internals/slots.md), and counts the moves.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "storage/keyspace/digest.h"
#include "tests/simulation/cluster/node_machine.h"

namespace sim {

// The functions that return a string describe a violation, or return an empty one.
class SlotWatch {
 public:
  // The nodes must outlive this object.
  SlotWatch(World& world, const Nodes& nodes) : world_(world), nodes_(nodes) {}

  // At most one partition serves a slot.
  std::string AfterFlush(const NodeMachine& node, WatchedReplica& replica);
  // The target has the keys that the source had when it decided the move.
  std::string OnDecided(const server::PartitionHost& source, discovery::SlotEpoch epoch);
  // A replica's tallies count its foreign keys, and it holds no other key that it does not own.
  // This scans all keys.
  static std::string CheckKeys(const WatchedReplica& replica);
  // Describes what remains of the moves. At rest every slot has an owner that serves it.
  std::string WhatMoves(const discovery::PartitionMap& map) const;

 private:
  bool ServesSlots(const WatchedReplica& replica) const;
  storage::KeyspaceDigest DigestOfKeys(const server::PartitionHost& host,
                                       const discovery::KeySet& keys);
  void NoteArrivals(WatchedReplica& replica);
  std::string FindSecondOwner(const NodeMachine& node, const WatchedReplica& replica) const;

  World& world_;
  const Nodes& nodes_;
  bool has_met_damage_ = false;
  std::map<GroupId, raft::Term> newest_terms_;  // In which a replica has served.
  // By move: what its target held after each chunk that claimed to be the last.
  std::map<discovery::SlotEpoch, std::vector<storage::KeyspaceDigest>> arrivals_;
  std::set<discovery::SlotEpoch> decided_;
  std::set<uint64_t> attempts_;
};

}  // namespace sim
