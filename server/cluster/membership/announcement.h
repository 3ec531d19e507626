// A node's description of itself. It is sent when a link opens and then several times a second.
//
// The format is one "key=value" per line, so that a version can add keys that older ones skip:
//   protocol-version=<number>  forwards=<0 or 1>  and the lines of EncodeLinesFor040
//   cluster=<40 hex or empty>  node=<40 hex>  ip=  hostname=  zone=
//   allows-join=1, only if set  proofs=<2 if its links need one, else 1>
//   port=7001  tls-port=  bus-port=17001  sentinel-port=  election-timeout-ms=500
//   registry=<revision>  documents=<revision>  replicas=<count>
//   unfit=<reason or no>  memory-level=<bytes>  memory-budget=<bytes>
//   memory=<partition>:<leads>:<bytes>:<warmth>:<bytes of that layer>:<three more layers>,...
//   leads=<partition>:<term>:<settled>,...
//   lost=<partition>:<generation>:<last term>:<last index>,...  warm=<the same, for warm replicas>
//   stranded=<partition>:<generation>:<last term>:<last index>:<voter>+...:<outgoing voter>+...,...
//   forget=<name>,...  drain=<name>,...  undrain=<name>,...  knows=<name>@<host>:<bus port>,...
//   give-up=<name>,...  absent=<name>,...  heals-with-misses=1  the lines of Encode(HealingReport)
//   threads=<count>  room=<bytes>  measures=<partition>:<epoch>:<state>:<bytes>:<load>,...
//   moved=<epoch>,...  resize=<kind>:<value>:<serial>
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "discovery/endpoint.h"
#include "server/api/resize_request.h"
#include "server/api/topology.h"
#include "server/call/protocol_version.h"
#include "server/cluster/healing/healing_state.h"
#include "server/cluster/memory/memory_shares.h"
#include "server/cluster/placement/measures.h"
#include "server/partition/replica/replica_id.h"
#include "server/partition/replica/stranded.h"

namespace server {

// A group that a node leads. Its committed members match the placement of registry revision
// `settled`.
struct Leadership {
  uint32_t partition = 0;  // Or kControlGroup.
  raft::Term term = 0;
  uint64_t settled = 0;
  bool operator==(const Leadership&) const = default;
};

// A replica whose disk can no longer be trusted. `last` is the last position in its log or
// checkpoint, or {0,0} if both are empty.
struct LostReplica {
  uint32_t partition = 0;
  Generation generation = 0;
  raft::Position last;
  // Its node has stopped in order, and its checkpoint holds its whole log. The group may have gone
  // on since, so the data is known to be complete only if all replicas are warm.
  bool is_warm = false;
  bool is_unloadable = false;  // A recovery from it has failed. `last` is {0,0} if it is corrupt.
  bool operator==(const LostReplica&) const = default;
};

// An intact replica whose group has had no leader for seconds, or that is loading or moving away.
struct StrandedReplica {
  uint32_t partition = 0;
  Generation generation = 0;
  Stranded what;  // Without learners.
  bool operator==(const StrandedReplica&) const = default;
};

// The address at which the sender reaches a peer.
struct PeerAddress {
  std::string node;
  discovery::Endpoint endpoint;
  bool operator==(const PeerAddress&) const = default;
};

struct Announcement {
  uint32_t protocol_version = kProtocolVersion;  // 0: it runs 0.3.0 or older.
  bool forwards = false;                         // Its cluster-view is not redis-cluster.
  std::string cluster;                           // Empty until the node belongs to a cluster.
  std::string node;                              // 40 hex digits.
  int port = 0;                                  // 0: only with TLS.
  int tls_port = 0;                              // 0: none.
  int sentinel_port = 0;                         // 0: none.
  int redis_cluster_port = 0;                    // Likewise.
  int replica_port = 0;                          // Likewise.
  int bus_port = 0;
  std::string ip;        // cluster-announce-ip. If empty, peers use the address they see.
  std::string hostname;  // cluster-announce-hostname, or empty.
  std::string zone;
  bool requires_proof = false;       // On its links. LocalIdentity sets it.
  bool allows_join = false;          // cluster-allow-join
  uint64_t election_timeout_ms = 0;  // The minimum duration of its promises; 0: unknown.
  std::vector<Leadership> leads;
  uint64_t registry = 0;          // The newest revision on its disk; 0: none.
  std::vector<LostReplica> lost;  // Its replicas that wait for a new generation.
  std::vector<StrandedReplica> stranded;
  Unfit unfit = Unfit::kNo;
  uint64_t memory_level = 0;        // See ClusterNode.
  MemoryShares memory;              // Empty while no node has a limit.
  std::vector<std::string> forget;  // Pending operator requests, by node name.
  std::vector<std::string> drain;
  std::vector<std::string> undrain;
  std::vector<std::string> give_up;  // CLUSTER FORGET ... FORCE
  std::string wanted_features;       // Registry::missing_features. Only 0.4.0 reads it.
  bool heals_with_misses = false;    // heal-with-misses
  // The members that it has not reached for kGoneAfterMs, sorted.
  std::vector<std::string> absent;
  HealingReport healing;
  uint64_t replicas = 0;     // The number of replicas on its disk, including lost ones.
  uint64_t definitions = 0;  // The newest definitions revision that it has seen.
  // The peers that it reaches, sent only while it or one of them has no cluster. Discovery may give
  // a partial list. But founders must see each other, and a new node must reach the control leader.
  // A member's greeting omits them.
  std::vector<PeerAddress> knows;
  NodeMeasures measures;
  std::vector<discovery::SlotEpoch> moved;  // Decided moves that its registry still lists.
  std::optional<ResizeRequest> resize;
  bool operator==(const Announcement&) const = default;
};

// Explains to an operator why this node cannot run beside the sender, in a cluster that speaks this
// protocol version. Returns nullopt if it can.
std::optional<std::string> WhyIncompatible(const Announcement& peer, uint32_t cluster_version);

std::string Encode(const Announcement& announcement);
// Returns nullopt for malformed text. The input is untrusted.
std::optional<Announcement> DecodeAnnouncement(std::string_view text);

// Returns the first 64 bits of the name, with the low 16 cleared for the generation. The result is
// never kNobody. Returns nullopt if the name is malformed.
std::optional<raft::NodeId> NodeIdOf(std::string_view name);

}  // namespace server
