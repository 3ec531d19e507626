// Decides whether this node is ready to serve, with reasons, for the probes and for systemd.
//
// A node is ready if it is a member of its cluster and is not shutting down. Each replica that is
// placed on it must also be loaded, have a leader, vote, and lag no more than a healthy follower.
//
// A rolling restart stops the next node as soon as this one is ready, so the first verdict is
// stricter. Each follower must have applied all that was committed when it met its leader, and no
// partition may be waiting for a replica that this node could take. The node must also have links
// to and from each live member, and be fit to lead. It waits at most kPatienceMs for those two.
//
// A StatefulSet with OrderedReady starts a pod only after the previous one is ready. The first node
// alone can neither form a cluster nor elect leaders, so waiting for peers would deadlock. Checks
// that need peers are therefore waived after kPatienceMs, but only until the node has seen every
// expected peer once since it started. Nothing is waived while a member refuses this node, because
// the rollout of a wrong secret or version must stop here. So must the rollout of a pod without
// its headless Service. But DNS also lists no pod if the Service publishes only ready ones, so the
// prober says which case it is.
//
// While members are missing, a node that has been ready stays so as long as any partition has a
// leader. The missing nodes hold a rollout, and a load balancer must keep the others.
//
// A pure policy: facts and the time come with each call.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace server::http {

struct ReadyFacts {
  bool stopping = false;
  bool listening = false;          // For clients.
  std::vector<int> silent_shards;  // These did not answer in time, so their state is unknown.
  bool clustered = false;          // False for a single server, which ignores the cluster facts.
  bool member = false;
  bool awaits_features = false;     // Its cluster lacks some of release 0.4.0.
  std::set<std::string> expected;   // The members' names. Empty before the cluster forms.
  size_t expected_count = 0;        // Includes this node.
  std::set<std::string> connected;  // The connected nodes' names, including this node.
  // The ids of the replicas that the registry places here, by group.
  std::map<uint32_t, uint64_t> placed = {};
  size_t dead_count = 0;         // The members whose replicas are rebuilt elsewhere.
  bool knows_leader = false;     // Of any partition.
  bool is_redundant = true;      // All partitions have their replicas.
  bool is_settled = true;        // All placed replicas, on any node, have their data and vote.
  size_t lost_replicas = 0;      // They wait to be restored by their peers.
  size_t missing_replicas = 0;   // Placed here, but not open.
  size_t short_partitions = 0;   // They have too few replicas, and none here.
  bool control_joins = false;    // Its replica of the control group does not vote yet.
  bool refuses_to_lead = false;  // It tells its peers that it is behind.
  bool is_shut_out = false;      // A link to a member has lately been refused.
  bool lacks_dns = false;        // It looks for its peers in DNS, which has never listed one.
  struct Links {
    size_t outgoing = 0;
    size_t inbound = 0;
  };
  // The links that are missing, for each member that may be alive. By node id.
  std::map<uint64_t, Links> missing_links = {};

  // Partitions with a replica here.
  size_t partitions = 0;
  std::vector<uint32_t> loading;
  std::vector<uint32_t> leaderless;
  std::vector<uint32_t> behind;
  struct Follower {
    uint32_t partition = 0;
    uint64_t executed = 0;
    uint64_t commit = 0;    // The leader's, as far as it is known here.
    bool indexing = false;  // It has yet to index the keys that it has loaded.
  };
  std::vector<Follower> followers = {};  // The voters that are in none of the lists above.
};

struct ReadyCheck {
  std::string name;
  bool ok = false;
  bool waived = false;  // Failed, but currently ignored.
  std::string reason;   // Set for success and failure.
  bool is_about_replicas = false;
};

struct ReadyVerdict {
  bool ready = false;
  bool may_stop = false;     // No check is waived, and no member or replica is missing.
  bool progressing = false;  // It loads, catches up, or has waited for less than kPatienceMs.
  std::vector<ReadyCheck> checks;
};

class Readiness {
 public:
  static constexpr uint64_t kPatienceMs = 30'000;
  // A follower hears its leader's heartbeat a round trip before it learns how far behind it is.
  static constexpr uint64_t kLearnCommitMs = 250;
  // A peer acts on a new link or announcement in its next tick.
  static constexpr uint64_t kPeersNoticeMs = 200;

  // `now_ms` is monotonic. The first call sets the node's start time.
  ReadyVerdict Judge(const ReadyFacts& facts, uint64_t now_ms);
  // The headless Service publishes unready pods too. This holds for all later verdicts.
  void RequireDns() { requires_dns_ = true; }

 private:
  struct Goal {
    uint64_t led_since_ms = 0;
    uint64_t index = UINT64_MAX;  // Unknown until kLearnCommitMs have passed.
  };

  bool MetAll(const ReadyFacts& facts);
  std::vector<uint32_t> Behind(const ReadyFacts& facts, uint64_t now_ms);
  ReadyCheck PeersCheck(const ReadyFacts& facts, uint64_t now_ms);

  uint64_t began_ms_ = 0;
  bool met_all_ = false;
  std::set<std::string> met_;
  bool started_ = false;            // It has passed all checks once.
  std::map<uint32_t, Goal> goals_;  // By partition, until it has started.
  bool requires_dns_ = false;
  bool was_ready_ = false;          // Even if checks were waived.
  uint64_t peers_deadline_ms_ = 0;  // 0 until it is a member that listens.
  uint64_t peers_notice_ms_ = 0;
};

// "ok" or "unready", then a line for each check, as Kubernetes's own components write it.
std::string ReadyText(const ReadyVerdict& verdict);

}  // namespace server::http
