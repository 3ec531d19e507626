// Answers the nodes that ask to join (CLUSTER ADMIT). The answer lets a node reach the cluster
// ports, and the controller then adds it like any node that it sees.
#pragma once

#include <set>
#include <string>

#include "server/api/node_apis.h"
#include "server/cluster/membership/announcement.h"
#include "server/node/join_terms.h"
#include "server/node/peer_addresses.h"
#include "server/node/repeat_filter.h"
#include "server/shard/shard_group.h"

namespace server {

class Admissions {
 public:
  Admissions(const Settings& settings, ShardGroup& shards, PeerAddresses& addresses)
      : settings_(settings), shards_(shards), addresses_(addresses) {}

  void OnAnnouncement(const Announcement& of_member);
  // Returns the reply in RESP. Call it only on a member. `terms` has the keys.
  std::string Answer(const MembershipApi::Applicant& applicant, JoinTerms terms);

 private:
  bool IsAllowed(const Topology& topology) const;

  const Settings& settings_;
  ShardGroup& shards_;
  PeerAddresses& addresses_;
  std::set<std::string> allowing_;  // The members that announce cluster-allow-join.
  RepeatFilter refusals_;
};

}  // namespace server
