// Consensus for one group: a pure, deterministic state machine. It takes messages, ticks, proposals
// and "stored up to" notices. TakeOutput returns the messages to send, the data to store, and other
// events.
//
// No I/O, no clock, no thread. Time is the monotonic milliseconds that Tick is given, randomness a
// seed. Sources: the Raft paper, Ongaro's thesis, and the design of etcd's raft.
//
// Leases need fresh clock readings, because the process can pause at any point. Tick with a time
// read *after* a message arrived, then Step it. Call HasReadLease with a time read just before.
//
// Peers' liveness is judged by a second, "attentive" clock, which one Tick advances by at most two
// heartbeat intervals. After a longer pause (a long command, SIGSTOP, a throttled container) the
// messages waiting in the sockets are read before any peer times out. Leases, and the time for
// which a voter withholds its vote, use the real clock.
#pragma once

#include <optional>
#include <vector>

#include "raft/core/configuration.h"
#include "raft/core/log.h"
#include "raft/core/message.h"
#include "raft/core/progress.h"
#include "raft/core/rounds.h"
#include "raft/core/types.h"

namespace raft {

enum class Role : uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

class Core {
 public:
  struct Options {
    NodeId id = kNobody;
    uint64_t seed = 1;
    // A follower that hears no leader campaigns after 1 to 1.6 times this timeout. It grants no
    // vote within the timeout.
    uint64_t election_timeout_ms = 500;
    uint64_t heartbeat_interval_ms = 50;
    // In a new group this member campaigns immediately, so that the preferred node leads first.
    bool campaigns_first = false;
    size_t append_bytes_max = 1 << 20;
    size_t inflight_bytes_max = 4 << 20;  // For each follower.
    // A lower limit, which twice the uncommitted bytes are added to. A follower that is far behind
    // thus still gains on the leader, but cannot make many groups fill `inflight_bytes_max` at
    // once.
    size_t catch_up_bytes_max = 4 << 20;
    size_t inflight_messages_max = 256;
    size_t uncommitted_bytes_max = 64 << 20;  // CanPropose is false beyond it.
    size_t window_bytes_max = 32 << 20;       // Entries kept in memory for followers.
    // A follower that answers heartbeats but accepts no append for this long, plus a second for
    // each MiB in flight, counts as unreachable: the path may drop large packets only. 0 means 4
    // times the election timeout.
    uint64_t stall_timeout_ms = 0;
    // Followers that a majority does not need get their entries in batches, at about this interval
    // (core_spares.cc). 0 sends each entry to all at once.
    uint64_t spare_interval_ms = 0;
  };

  // The state recovered from disk.
  struct Restored {
    HardState hard_state = {};
    SnapshotInfo snapshot = {};
    Position last = {};
  };

  struct Envelope {
    NodeId to;
    Message message;
    // A promise may be sent only when all data handed out for storage is durable, including this
    // output's.
    bool promise;
  };

  // Entries above `last_kept` were replaced by another leader's.
  struct Truncation {
    Index last_kept;
    // True if no other member can hold the truncated entries. They can then never commit, once
    // their replacements are durable here. Otherwise a member that holds them may still become
    // leader (Raft paper, figure 8).
    bool ours_alone;
    // The truncated entries. Empty if some of them were only on disk.
    std::vector<Entry> entries = {};
  };

  struct Output {
    std::optional<HardState> hard_state;
    std::optional<Truncation> truncation;
    std::vector<Entry> entries;  // To store, contiguous.
    std::vector<Envelope> messages;
    std::vector<NodeId> snapshots_needed;
    bool role_changed = false;
    // This member lacks entries that it acknowledged in this term. Its disk lost them, so its other
    // promises are lost too.
    bool forgot = false;

    void Clear();
  };

  // `log` must outlive the core. The constructor reads the configurations from it.
  Core(const Options& options, const Restored& restored, const LogReader& log);

  void Tick(uint64_t now_ms);
  // Whether Tick has work that cannot wait for the next heartbeat interval. An owner of many idle
  // groups ticks each once per interval, and additionally when this is true.
  bool WantsTick(uint64_t now_ms) const;
  // No content of `message` can fail an assertion. Returns false if the message was ignored.
  bool Step(NodeId from, const Message& message);

  // Fast paths for an idle group (core_quiet.cc).
  //
  // Replaces Tick and Step for a heartbeat from the current leader that changes nothing. Returns
  // the reply, which is not a promise. If it returns nullopt, call Step.
  std::optional<HeartbeatReply> AnswerQuietly(uint64_t now_ms, NodeId from,
                                              const Heartbeat& heartbeat);
  // Replaces Tick and Step for a reply that needs no action. If it returns false, call Step.
  bool TakeQuietly(uint64_t now_ms, NodeId from, const HeartbeatReply& reply);
  // Replaces Tick and TakeOutput for a leader that has only heartbeats to send. They replace `out`,
  // and there may be none. If it returns false, call Tick.
  bool BeatQuietly(uint64_t now_ms, std::vector<Envelope>& out);
  // Whether this follower heard its leader so recently that Tick would do nothing.
  bool HearsItsLeader(uint64_t now_ms) const;

  // Appends to the log. Check CanPropose before executing the command: after that, Propose fails
  // only if leadership was lost.
  std::optional<Index> Propose(EntryKind kind, Payload payload);
  bool CanPropose() const;
  // Starts the change to these voters and learners; the core leaves the joint configuration by
  // itself. False if `target` is invalid, this is not a leader that has committed in its term, or a
  // change is in progress: overlapping changes could form disjoint majorities.
  bool ProposeConfiguration(const Configuration& target);

  void StoredUpTo(Index index);
  // Sends each entry to all followers at once for a while, for a client that counts the copies.
  static constexpr uint64_t kHurriedMs = 1000;
  void HurrySpares(uint64_t duration_ms = kHurriedMs);
  // Whether entries wait for a spare follower's next batch. Tick sends them in time.
  bool holds_appends() const { return role_ == Role::kLeader && spares_.are_owed; }

  bool HasOutput() const;
  // Replaces `output` and reuses its memory.
  void TakeOutput(Output& output);

  void TransferLeadership(NodeId to);
  void Suspect(NodeId node);
  void SnapshotSent(NodeId follower, bool ok);
  // Call when the state machine equals the snapshot. Returns true if the log was discarded and
  // restarts after the snapshot.
  bool SnapshotInstalled(const SnapshotInfo& info);
  // For quorum loss recovery, when the majority is permanently lost and this member is the chosen
  // source. Treats its whole log as committed, and stops it from campaigning.
  void CommitAll();
  void StepDown();  // Becomes a follower, which may not lead.
  // Makes this member the leader and only voter, in `term`, which must be newer. That is safe only
  // if every quorum includes this member, and no other member does the same. Returns false while a
  // leader may hold a lease on it.
  bool LeadAlone(Term term);
  // A replica that is rebuilding its state does not campaign.
  void SetMayLead(bool may_lead) { may_lead_ = may_lead; }
  // Releases committed entries up to `up_to`, until the window is within `bytes_max`.
  void TrimWindow(Index up_to, size_t bytes_max = 0) {
    log_.ReleaseAbove(bytes_max, std::min(up_to, commit_));
  }
  // Releases entries that followers are unlikely to need. The owner needs none up to `executed`.
  void TrimWindowTo(Index executed);

  // Returns messages that may be repeated for a member that is too busy to run. They belong to no
  // round, so they confirm nothing and extend no lease. They change only with the role, the term,
  // the leader or the members.
  std::vector<Envelope> KeepAlives() const;
  // Stops the attentive clock while the owner cannot receive all of this group's messages.
  void SetDeaf(bool deaf) { deaf_ = deaf; }
  // The path to `follower` has carried large packets, so its entries are only queued behind them.
  void ClearStall(NodeId follower);

  uint64_t StartRead();
  uint64_t ReadConfirmed() const;
  bool HasReadLease(uint64_t now_ms) const;

  NodeId id() const { return options_.id; }
  Role role() const { return role_; }
  Term term() const { return term_; }
  NodeId leader() const { return leader_; }  // kNobody if unknown.
  Index commit() const { return commit_; }
  // The highest commit index that this member has heard of. A follower's log may end before it.
  Index known_commit() const { return std::max(known_commit_, commit_); }
  // The committed entries that every member has stored, as far as this one knows.
  Index replicated() const;
  Position last() const { return log_.last(); }
  const Log& log() const { return log_; }
  const Configuration& configuration() const { return history_.current(); }
  // `index` must not precede the last committed change, so call this when capturing a checkpoint.
  const Configuration& ConfigurationAt(Index index) const { return history_.At(index); }
  bool ConfigurationChanging() const;
  size_t uncommitted_bytes() const { return uncommitted_bytes_; }  // On a leader.
  bool transferring() const { return transfer_to_ != kNobody; }
  NodeId successor() const { return transfer_to_; }  // kNobody unless it is transferring.
  // Also after a transfer has timed out, if its successor has been told to campaign.
  bool is_handing_over() const { return transferring() || timeout_now_sent_; }
  // The leader's first entry of its term. Until it commits, the commit index may be stale. Raft
  // paper §8.
  Index first_own() const { return first_own_; }
  bool OwnTermCommitted() const { return role_ == Role::kLeader && commit_ >= first_own_; }
  const std::vector<Progress>& followers() const { return followers_; }
  // On a leader: whether `node` answered within the last election timeout. True for the leader
  // itself.
  bool IsActive(NodeId node) const;
  // Whether `follower` accepts appends, needs no snapshot and is at most `entries_max` behind.
  bool IsWithin(const Progress& follower, Index entries_max) const;
  // On a leader: whether `node` is active and IsWithin `entries_max`. Promoting a learner earlier
  // could stall commits (Raft thesis §4.2.1).
  bool IsCaughtUp(NodeId node, Index entries_max) const;
  // Counts the entries that it lacks, except those that wait for its next batch.
  Index LagOf(const Progress& follower) const;

 private:
  struct Vote {
    NodeId from;
    bool granted;
  };
  struct Spares {
    Index acknowledged = 0;  // By enough followers for a majority with the leader.
    Index sent = 0;          // The end of the log at their last batch,
    uint64_t sent_ms = 0;    // and its time.
    size_t new_bytes = 0;    // Appended since then.
    uint64_t hurried_until_ms = 0;
    Index unstored = 0;  // It was acknowledged before the leader had stored it. 0: none.
    uint64_t unstored_ms = 0;
    bool are_owed = false;
  };

  // core.cc
  void RestoreConfigurations(const LogReader& log);
  void Start();
  void Send(NodeId to, Message message) { Emit(to, std::move(message), false); }
  void Promise(NodeId to, Message message) { Emit(to, std::move(message), true); }
  void Emit(NodeId to, Message message, bool promise);
  void CheckInvariants() const;
  uint64_t Random(uint64_t bound);
  bool IsSoleVoter() const;
  uint64_t AttentiveStepMaxMs() const;
  void PassTime(uint64_t now_ms);

  // core_quiet.cc
  bool LeaderIsDue() const;

  // core_spares.cc
  void ChooseSpares();
  void WatchOwnDisk();
  bool Holds(const Progress& follower) const;
  bool AreSparesOverdue(uint64_t now_ms) const;
  void SendDueAppends();

  // core_election.cc
  bool MayCampaign() const;
  bool LeaderMayBeAlive() const;
  bool IsDisruptive(const Message& message) const;
  uint64_t ReadLeaseMs() const;
  uint64_t CampaignRank() const;
  void SetElectionTimer();
  void HeardFrom(NodeId leader);
  void BecomeFollower(Term term);
  void StartPreVote();
  void Campaign(bool forced);
  void BecomeLeader();
  void CountVote(NodeId from, bool granted);
  bool WonVote() const;
  bool LostVote() const;
  void RequestVotes();
  bool On(NodeId from, const PreVoteRequest& request);
  bool On(NodeId from, const PreVoteReply& reply);
  bool On(NodeId from, const VoteRequest& request);
  bool On(NodeId from, const VoteReply& reply);
  bool On(NodeId from, const TimeoutNow& message);

  // core_follower.cc
  bool AcceptLeader(NodeId from, Term term);
  bool On(NodeId from, const Append& append);
  bool On(NodeId from, const Heartbeat& heartbeat);
  bool On(NodeId from, const SnapshotChunk& chunk);
  void Take(const Append& append, size_t first_new);
  void TruncateTo(Index last_kept);
  void CommitTo(Index index);

  // core_leader.cc
  void TickLeader();
  void AppendOwn(EntryKind kind, Payload payload);
  void AppendConfiguration(const Configuration& configuration);
  void MaybeCommit();
  void AfterConfigurationCommit();
  void MaybeTimeoutNow();
  void EndTransfer();
  void ConfigurationChanged();
  void CheckQuorum();
  void UpdateConfirmed();
  void SendHeartbeats();
  void SendAppends(Progress& follower);
  std::vector<Progress>::iterator LowerBound(NodeId id);
  Progress* Find(NodeId id);
  const Progress* Find(NodeId id) const { return const_cast<Core*>(this)->Find(id); }
  bool Confirm(Progress& follower, uint64_t round);
  void WatchStall(Progress& follower);
  bool IsStalled(const Progress& follower) const;
  void OnRejected(Progress& follower, const AppendReply& reply);
  bool On(NodeId from, const AppendReply& reply);
  bool On(NodeId from, const HeartbeatReply& reply);
  bool On(NodeId from, const SnapshotReply& reply);
  bool On(NodeId from, const SnapshotRequest& request);

  const Options options_;
  Log log_;
  ConfigurationHistory history_;
  Output pending_;

  // Must be durable before any message that depends on them is sent.
  Term term_;
  NodeId voted_for_;
  bool hard_state_dirty_ = false;

  Role role_ = Role::kFollower;
  NodeId leader_ = kNobody;
  Index commit_;
  Index known_commit_ = 0;
  Index replicated_ = 0;  // From the leader.
  bool may_lead_ = true;

  uint64_t random_;
  bool started_ = false;
  bool deaf_ = false;
  uint64_t now_ms_ = 0;
  uint64_t attentive_ms_ = 0;          // Like now_ms_, but excludes process pauses.
  uint64_t election_deadline_ms_ = 0;  // By the attentive clock.
  // Until this time, a leader may hold a lease that depends on us.
  uint64_t no_vote_until_ms_ = 0;
  uint64_t heard_ms_ = 0;
  bool heard_ = false;
  bool suspected_ = false;       // The leader was suspected since we last heard it.
  NodeId yielded_to_ = kNobody;  // The candidate that we let campaign first.

  // Candidate state.
  std::vector<Vote> votes_;
  bool forced_ = false;
  uint64_t next_request_ms_ = 0;

  // Leader state.
  std::vector<Progress> followers_;  // Every member but this one, by id.
  Rounds rounds_;
  uint64_t confirmed_round_ = 0;
  uint64_t confirmed_sent_ms_ = 0;  // When that round was sent.
  uint64_t leader_since_ms_ = 0;    // By the attentive clock. Reset when the voters change.
  uint64_t quorum_until_ms_ = 0;    // The next quorum check, by the attentive clock.
  uint64_t next_heartbeat_ms_ = 0;
  Index first_own_ = 0;
  size_t uncommitted_bytes_ = 0;
  bool appends_due_ = false;
  Spares spares_;
  NodeId transfer_to_ = kNobody;
  uint64_t transfer_deadline_ms_ = 0;
  bool transfer_asked_ = false;  // TimeoutNow was sent for this transfer.
  // After TimeoutNow is sent, the next term may begin at any moment, so this term has no lease.
  bool timeout_now_sent_ = false;
};

}  // namespace raft
