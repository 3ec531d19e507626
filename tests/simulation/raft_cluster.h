// Simulates a Raft group in one thread and in virtual time from one seed. After every step it
// checks the properties of Raft paper figure 3, and throws Violation if one fails.
#pragma once

#include <stdexcept>

#include "tests/simulation/raft_node.h"
#include "tests/simulation/random.h"
#include "tests/simulation/virtual_network.h"

namespace sim {

struct Violation : std::runtime_error {
  using std::runtime_error::runtime_error;
};

class RaftCluster {
 public:
  struct Options {
    uint64_t seed = 1;
    raft::Configuration members = {};
    std::vector<raft::NodeId> waiting = {};  // Extra nodes that are not members yet.
    VirtualNetwork::Faults faults = {};
    uint64_t sync_ms_max = 10;      // A write takes up to this to reach the disk.
    uint64_t install_ms_max = 0;    // The longest time to load a received snapshot.
    bool forget_votes = false;      // See SimLog.
    raft::Core::Options core = {};  // Without id and seed.
  };

  explicit RaftCluster(const Options& options);

  void Run(uint64_t ms);
  bool RunUntil(const std::function<bool()>& done, uint64_t ms_max);

  // Injects one random event: a crash, start, cut, pause, checkpoint, transfer or suspicion.
  void Disturb(size_t crashed_max);
  // Restores all processes and links.
  void Heal();
  void Crash(raft::NodeId id);
  void Start(raft::NodeId id) { Restart(*nodes_.at(id)); }
  // Suspends a node while its clock keeps running, as SIGSTOP or a long command does.
  void Pause(raft::NodeId id, uint64_t ms) { nodes_.at(id)->paused_until = now_ms_ + ms; }
  // Its disk completes no write for that long.
  void StallDisk(raft::NodeId id, uint64_t ms) { nodes_.at(id)->sync_due = now_ms_ + ms; }
  VirtualNetwork& network() { return network_; }

  // Proposes at a serving leader. Returns false if there is none.
  bool Propose(const std::string& value);
  void ProposeAnywhere(const std::string& value);  // At a random node that takes it.
  void ReadAnywhere();                             // Starts a ReadIndex read at a random leader.
  bool ProposeConfiguration(const raft::Configuration& target);

  RaftNode* Leader();  // The serving one of the newest term, or null.
  RaftNode& node(raft::NodeId id) { return nodes_.at(id)->node; }
  // Whether all nodes run and have executed the same, complete sequence of committed entries.
  bool Converged() const;

  size_t acknowledged() const { return acknowledged_.size(); }
  bool IsAcknowledged(const std::string& value) const { return values_.contains(value); }
  size_t reads_confirmed() const { return reads_confirmed_; }
  size_t installed_under_log() const;  // See RaftNode.
  uint64_t now_ms() const { return now_ms_; }
  Random& random() { return random_; }

 private:
  struct Read {
    uint64_t id;
    raft::Term term;
    raft::Index at_least;  // The last acknowledged index when the read began.
  };
  struct Member {
    RaftNode node;
    int64_t drift_ppm;          // Its clock runs this much too fast.
    uint64_t paused_until = 0;  // As by SIGSTOP.
    uint64_t sync_due = 0;
    std::vector<Read> reads;
  };
  struct Committed {
    raft::Term term;
    raft::EntryKind kind;
    std::string value;
    raft::Term in_term;  // The committing leader's term, or later.
  };

  uint64_t ClockOf(const Member& member) const;
  void Step();
  void Iterate(Member& member);
  void AnswerReads(Member& member);
  void OnStored(const raft::Entry& entry, raft::Position before);
  void OnCommitted(RaftNode& node, raft::Index from, raft::Index commit);
  void OnRoleChanged(RaftNode& node);
  void CheckLeases();
  void Restart(Member& member);

  const Options options_;
  Random random_;
  VirtualNetwork network_;
  uint64_t now_ms_ = 1000;
  std::map<raft::NodeId, std::unique_ptr<Member>> nodes_;

  std::map<raft::Term, raft::NodeId> leaders_;
  std::map<std::pair<raft::Index, raft::Term>, std::pair<raft::Term, std::string>> written_;
  std::map<raft::Index, Committed> committed_;
  std::map<raft::Index, std::string> acknowledged_;  // To clients.
  std::map<std::string, raft::Index> values_;        // The same, by value.
  std::map<std::pair<raft::NodeId, raft::Index>, std::pair<raft::Term, std::string>> waiting_;
  size_t reads_confirmed_ = 0;
};

}  // namespace sim
