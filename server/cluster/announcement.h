// What nodes tell each other about themselves: when a link is made, and from then on several times
// a second.
//
// Text, a "key=value" a line, so that versions can add keys that others skip:
//   protocol=3  protocol-min=3  features=1  replicas=<held>  cluster=<40 hex or empty>  node=<40
//   hex>  port=7001  tls-port=  bus-port=17001  ip=  hostname= zone=  election-timeout-ms=500
//   leads=<partition>:<term>:<settled>,...  registry=<revision> lost=<partition>:<generation>:<last
//   term>:<last index>,...  forget=<name>,... unfit=<why it had better not lead, or no>
//   memory-level=<bytes>
//   drain=<name>,...  undrain=<name>,...  knows=<name>@<host>:<bus port>,...
//   documents=<revision>  calls=<format>  sentinel-port=
//   stranded=<partition>:<generation>:<last term>:<last index>:<voter>+...:<outgoing voter>+...,...
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "discovery/endpoint.h"
#include "server/commands/cluster/topology.h"
#include "server/partition/replica_id.h"
#include "server/partition/stranded.h"

namespace server {

// The newest version of what links carry that this program speaks, and the oldest: two nodes speak
// the newest that both know. What an older version skips without harm needs no new one.
inline constexpr int kPeerProtocol = 3;
inline constexpr int kPeerProtocolMin = 3;
// The newest format of forwarded calls that this program accepts. Format 2 adds SWAPDB, MOVE and
// CallOrigin. Unlike a feature level it is agreed per peer, so it does not prevent a downgrade.
inline constexpr uint32_t kCallFormat = 2;

// One group that a node leads, and up to which revision of the registry its committed members are
// those that were wanted.
struct Leadership {
  uint32_t partition = 0;  // Or kControlGroup.
  raft::Term term = 0;
  uint64_t settled = 0;
  bool operator==(const Leadership&) const = default;
};

// A replica whose disk cannot be trusted any more. `last` is how far its log and its checkpoint
// still reach: {0,0} if they hold nothing.
struct LostReplica {
  uint32_t partition = 0;
  Generation generation = 0;
  raft::Position last;
  bool operator==(const LostReplica&) const = default;
};

// A replica that is sound, and whose group has had no leader for seconds.
struct StrandedReplica {
  uint32_t partition = 0;
  Generation generation = 0;
  Stranded what;  // Without learners.
  bool operator==(const StrandedReplica&) const = default;
};

// Where a node reaches another one.
struct Acquaintance {
  std::string node;
  discovery::Endpoint endpoint;
  bool operator==(const Acquaintance&) const = default;
};

struct Announcement {
  int protocol = kPeerProtocol;
  int protocol_min = kPeerProtocolMin;
  uint32_t features = 0;  // See kFeatureLevel.
  uint32_t call_format = 1;
  std::string cluster;    // Empty: knows none yet.
  std::string node;       // 40 hex digits.
  int port = 0;           // 0: only with TLS.
  int tls_port = 0;       // 0: none.
  int sentinel_port = 0;  // 0: none.
  int bus_port = 0;
  std::string ip;        // cluster-announce-ip, or empty: what the peer sees.
  std::string hostname;  // cluster-announce-hostname, or empty.
  std::string zone;
  uint64_t election_timeout_ms = 0;  // For how long its voters promise at least; 0: not said.
  std::vector<Leadership> leads;
  uint64_t registry = 0;          // The newest revision on its disk; 0: none.
  std::vector<LostReplica> lost;  // Its replicas that wait for a new generation.
  std::vector<StrandedReplica> stranded;
  Unfit unfit = Unfit::kNo;
  uint64_t memory_level = 0;        // See ClusterNode.
  std::vector<std::string> forget;  // Nodes that somebody asked it to have removed.
  std::vector<std::string> drain;   // Likewise.
  std::vector<std::string> undrain;
  uint64_t replicas = 0;   // That are on its disk, whole or not.
  uint64_t documents = 0;  // The newest revision of them that it has seen.
  // Whom it reaches, while it knows of no cluster: discovery may have told each of only some of the
  // others, and they must all see each other to form one.
  std::vector<Acquaintance> knows;
  bool operator==(const Announcement&) const = default;
};

// Whether the two have a version of the protocol in common.
constexpr bool CanSpeakWith(const Announcement& announcement) {
  return announcement.protocol >= kPeerProtocolMin && announcement.protocol_min <= kPeerProtocol;
}

std::string Encode(const Announcement& announcement);
// Nullopt for text that is not an announcement; bytes from outside, so nothing is asserted.
std::optional<Announcement> DecodeAnnouncement(std::string_view text);

// The first 64 bits of a node's name, the last 16 of them cleared: they are for generations. Never
// kNobody for a valid one. Nullopt if the name is malformed.
std::optional<raft::NodeId> NodeIdOf(std::string_view name);

}  // namespace server
