// One simulated member: a real Replica on a simulated disk, with a state machine that remembers
// what it ran at which index. A stand-in for server/partition/execution.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "raft/replica.h"
#include "tests/simulation/sim_log.h"

namespace sim {

using State = std::map<raft::Index, std::string>;  // Executed values by index.

class RaftNode : public raft::StateMachine, public raft::Transport {
 public:
  struct Hooks {
    std::function<void(raft::NodeId from, raft::NodeId to, const raft::Message&)> send;
    std::function<void(RaftNode&, raft::Index from, raft::Index commit)> committed;
    std::function<void(RaftNode&)> role_changed;
    // Returns the time to load a received snapshot. Null means no delay.
    std::function<uint64_t()> install_ms = {};
  };

  RaftNode(const raft::Core::Options& options, raft::Configuration first_members, Hooks hooks);

  void Start(uint64_t now_ms);
  void Crash();
  bool running() const { return replica_ != nullptr; }
  raft::Replica& replica() { return *replica_; }
  const raft::Replica& replica() const { return *replica_; }
  SimLog& log() { return log_; }
  raft::NodeId id() const { return options_.id; }
  const State& state() const { return state_; }
  const raft::SnapshotInfo& checkpoint() const { return checkpoint_; }

  // As a partition does it: executes first, then appends.
  std::optional<raft::Index> Propose(const std::string& value);
  void Flush();
  void ApplyOneEntryAtATime() { yields_ = true; }
  bool yields() const { return yields_; }
  void SyncOne();  // The oldest write reaches the disk.
  // Takes a checkpoint of what is committed and drops the log up to it.
  void Checkpoint();
  // Does the work that a partition would do asynchronously for its state machine.
  void DoChores(uint64_t now_ms);
  bool rebuild_due() const { return rebuild_due_; }
  // Snapshots installed under a log that had gone past them meanwhile.
  size_t installed_under_log() const { return installed_under_log_; }
  // Whether such a snapshot dropped the entries after it, which may have been acknowledged.
  bool tail_dropped() const { return tail_dropped_; }
  void SendKeepAlives() {
    for (const raft::Core::Envelope& each : keep_alives_) Send(each.to, each.message);
  }

 private:
  struct Arrived {
    raft::NodeId from;
    raft::SnapshotChunk chunk;
    uint64_t due_ms;
  };
  void Apply(const raft::Entry& entry) override;
  bool ShouldYield() override { return yields_; }
  void OnCommitted(raft::Index commit) override;
  void OnTruncated(const raft::Core::Truncation& truncation) override;
  void OnRoleChanged() override { hooks_.role_changed(*this); }
  void OnSnapshotNeeded(raft::NodeId follower) override;
  void OnSnapshotChunk(raft::NodeId from, const raft::SnapshotChunk& chunk) override;
  void OnSnapshotReply(raft::NodeId from, const raft::SnapshotReply& reply) override;
  void Send(raft::NodeId to, raft::Message message) override;
  void SetKeepAlives(std::span<const raft::Core::Envelope> messages) override {
    keep_alives_.assign(messages.begin(), messages.end());
  }

  void Rebuild();
  void Install(const Arrived& arrived);

  const raft::Core::Options options_;
  Hooks hooks_;
  bool yields_ = false;

  // On disk: survives a crash.
  SimLog log_;
  raft::SnapshotInfo checkpoint_;
  State checkpoint_state_;

  // In memory.
  std::vector<raft::Core::Envelope> keep_alives_;
  std::unique_ptr<raft::Replica> replica_;
  State state_;
  raft::Index committed_ = 0;
  bool rebuild_due_ = false;
  uint64_t now_ms_ = 0;
  std::optional<Arrived> installing_;
  size_t installed_under_log_ = 0;
  bool tail_dropped_ = false;
  std::map<raft::NodeId, uint64_t> snapshot_deadline_ms_;  // By follower.
};

}  // namespace sim
