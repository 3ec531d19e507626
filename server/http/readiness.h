// Decides whether this node is ready to serve, with reasons, for /readyz and /health.
//
// A node is ready if it is a member of its cluster and is not shutting down. Each local replica
// must also be loaded, have a leader, and lag no more than a healthy follower.
//
// A StatefulSet with OrderedReady starts a pod only after the previous one is ready. The first node
// alone can neither form a cluster nor elect leaders, so waiting for peers would deadlock. Checks
// that need peers are therefore waived after kPatienceMs, but only until the node has seen every
// expected peer once since it started.
//
// A pure policy: facts and the time come with each call.
#pragma once

#include <cstdint>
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
  std::set<std::string> expected;   // The members' names. Empty before the cluster forms.
  size_t expected_count = 0;        // Includes this node.
  std::set<std::string> connected;  // The connected nodes' names, including this node.
  size_t lost_replicas = 0;         // They wait to be restored by their peers.

  // Partitions with a replica here.
  size_t partitions = 0;
  std::vector<uint32_t> loading;
  std::vector<uint32_t> leaderless;
  std::vector<uint32_t> behind;
};

struct ReadyCheck {
  std::string name;
  bool ok = false;
  bool waived = false;  // Failed, but currently ignored.
  std::string reason;   // Set for success and failure.
};

struct ReadyVerdict {
  bool ready = false;
  std::vector<ReadyCheck> checks;
};

class Readiness {
 public:
  static constexpr uint64_t kPatienceMs = 30'000;

  // `now_ms` is monotonic. Begin, or else the first Judge, sets the node's start time.
  void Begin(uint64_t now_ms);
  ReadyVerdict Judge(const ReadyFacts& facts, uint64_t now_ms);

 private:
  bool MetAll(const ReadyFacts& facts);

  uint64_t began_ms_ = 0;
  bool met_all_ = false;
  std::set<std::string> met_;
};

// "ok" or "unready", then a line for each check, as Kubernetes's own components write it.
std::string ReadyText(const ReadyVerdict& verdict);

}  // namespace server::http
