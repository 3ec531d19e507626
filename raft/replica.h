// One partition's member of a Raft group: joins the pure core to a log, a transport and a state
// machine. Runs on one thread; knows no file, socket or clock of its own.
//
// The owner calls Propose and OnMessage as input arrives, and Flush once per event loop iteration.
// Flush carries out the core's decisions, and the order of its steps is the safety argument. Each
// iteration begins with a Tick whose time was read after the input arrived (see core.h).
#pragma once

#include <deque>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "raft/core/core.h"
#include "raft/core/log_reader.h"
#include "raft/core/message.h"
#include "raft/core/types.h"

namespace raft {

// Sends to another member of this group. May drop, delay, duplicate and reorder; never blocks.
class Transport {
 public:
  virtual ~Transport() = default;
  virtual void Send(NodeId to, Message message) = 0;
  // Replaces the messages that the transport may repeat while this member's thread is busy. See
  // Core::KeepAlives.
  virtual void SetKeepAlives(std::span<const Core::Envelope> /*messages*/) {}
};

// The durable log of this group. Store is asynchronous. When a write and all earlier ones are
// durable, the owner calls Replica::OnStored with its write id.
class LogStorage : public LogReader {
 public:
  // Entries are contiguous; the first may be at or below an index stored before, and then replaces
  // it and all that follow. A write id is greater than every earlier one.
  virtual void Store(uint64_t write_id, const std::optional<HardState>& hard_state,
                     std::span<const Entry> entries) = 0;

  // A snapshot replaced the state machine. Empties the log, which continues after `info.last`.
  virtual void ResetTo(const SnapshotInfo& info) = 0;
};

// The replicated state machine. All calls come from within the replica's Flush.
class StateMachine {
 public:
  virtual ~StateMachine() = default;

  // Applies a kCommands entry. Other kinds only advance executed(). Called in index order, exactly
  // once for each entry, except for this state machine's own proposals, which it has already
  // executed. It may call Unload.
  virtual void Apply(const Entry& entry) = 0;
  // The work of the last Apply beyond the size of its entry, in bytes.
  virtual size_t TakeExtraCost() { return 0; }
  // Whether this Flush has spent enough time on applying. It is asked between entries.
  virtual bool ShouldYield() { return false; }
  // Either of these postpones applying to a later Flush, which the state machine must cause.
  virtual bool IsPaused() { return false; }
  virtual bool HasRoomFor(const Entry& /*entry*/) { return true; }

  // Everything up to `commit` is committed, so gated replies may be sent.
  virtual void OnCommitted(Index commit) = 0;

  // Another leader's entries replaced these executed ones. Returns true if the state machine can
  // go on applying without the data that they have changed. The replica is then incomplete, until
  // the state machine has that data again and calls Replica::Complete.
  virtual bool TakeBack(std::span<const Entry> /*entries*/) { return false; }
  // Follows TakeBack. Unless the replica is incomplete, the state machine must rebuild its state,
  // then call Replica::Rebuilt.
  virtual void OnTruncated(const Core::Truncation& truncation) = 0;

  // The replacement entries are durable. Before this, a restart could restore the truncated ones.
  virtual void OnReplacedStored() {}

  // This member's disk lost acknowledged entries. Called each time that is detected.
  virtual void OnForgot() {}

  // The next entry to apply is neither in memory nor readable from the log, so only a snapshot can
  // advance this state machine. Repeated in each Flush.
  virtual void OnEntryGone(Index /*index*/) {}

  // Role, term or known leader changed.
  virtual void OnRoleChanged() = 0;

  // `follower` needs entries that were compacted away: stream a snapshot to it.
  virtual void OnSnapshotNeeded(NodeId follower) = 0;

  // A snapshot chunk from the current leader.
  virtual void OnSnapshotChunk(NodeId from, const SnapshotChunk& chunk) = 0;

  // A follower's reply to a snapshot chunk from this leader.
  virtual void OnSnapshotReply(NodeId /*from*/, const SnapshotReply& /*reply*/) {}
};

class Replica {
 public:
  struct Restored {
    HardState hard_state = {};
    // The snapshot that the state machine was loaded from. A new replica has {0,0} and the initial
    // members, if any.
    SnapshotInfo snapshot = {};
    Position last = {};  // End of the durable log.
    Index executed = 0;  // The state machine reflects entries up to here (at least snapshot.last).
  };

  Replica(const Core::Options& options, const Restored& restored, Transport& transport,
          LogStorage& log, StateMachine& machine);

  // Appends a kCommands entry that the state machine has ALREADY executed. Returns nullopt unless
  // this replica serves and keeps leading. It accepts an entry even if the log is full: callers
  // bound the log by checking CanPropose before they execute.
  std::optional<Index> Propose(EntryKind kind, Payload payload);
  bool CanPropose() const;  // Leader, serving, no transfer under way, log not backed up.
  // Starts a change of the members: see Core::ProposeConfiguration.
  bool ProposeConfiguration(const Configuration& target);

  void OnMessage(NodeId from, const Message& message);
  void Tick(uint64_t now_ms);  // Monotonic milliseconds; never goes back.
  // Fast paths (raft/core/core_quiet.cc). They replace OnMessage, Tick and Flush when the only
  // result is a heartbeat or its reply, and send it immediately. If they return false, use the full
  // path.
  bool TakeQuietly(uint64_t now_ms, NodeId from, const Message& message);
  bool BeatQuietly(uint64_t now_ms);
  void OnStored(uint64_t write_id);  // Everything stored under ids up to this one is durable.
  // Carries out what was decided since the last Flush. Call it again soon if HasMoreToApply.
  void Flush();

  // A leader whose first own entry is committed and which has executed its whole log.
  bool IsServing() const;
  // True if no other leader can have been elected as of `now_ms`. Raft thesis §6.4.1.
  bool HasReadLease(uint64_t now_ms) const;
  // Starts a ReadIndex round; ReadConfirmed() >= the returned id once leadership was confirmed
  // after this call. Raft thesis §6.4.
  uint64_t StartRead();
  uint64_t ReadConfirmed() const;

  // See Core.
  void SetDeaf(bool deaf) { core_.SetDeaf(deaf); }
  void HurrySpares() { core_.HurrySpares(); }
  void ClearStall(NodeId follower) { core_.ClearStall(follower); }

  void TransferLeadership(NodeId to);
  // The owner suspects that `node` is dead. If it leads, campaign as soon as its lease has expired.
  void Suspect(NodeId node);
  // Reports whether the snapshot that OnSnapshotNeeded requested was confirmed or failed.
  void SnapshotSent(NodeId follower, bool ok);
  // Whether this snapshot is ahead of what is committed here; if not, it must not be installed.
  bool WantsSnapshot(const SnapshotInfo& info) const;
  void SnapshotInstalled(const SnapshotInfo& info);  // The state machine now equals this snapshot.
  // After OnTruncated: the state machine reflects entries up to here, and only committed ones.
  // If it lacks data that the entries up to `complete_at` delete, it is rebuilding until then.
  void Rebuilt(Index executed, Index complete_at = 0);
  // See StateMachine::TakeBack.
  void Complete() { incomplete_ = false; }
  // The same for a leader whose state machine is complete after this entry, which it has executed.
  void CompleteBy(Payload payload);
  bool MayCompleteBy() const;
  // The state machine has dropped its state. It is rebuilding, as after OnTruncated. A leader or
  // candidate steps down.
  void Unload();
  // Lets an unloaded replica campaign. As leader it serves nothing, but may append entries.
  void SetMayLeadUnloaded(bool may_lead) { core_.SetMayLead(may_lead); }
  std::optional<Index> ProposeUnloaded(Payload payload);
  void CommitAll() { core_.CommitAll(); }  // See Core. Flush applies the remaining entries.
  bool LeadAlone(Term term) { return !rebuilding_ && core_.LeadAlone(term); }
  // Releases entries up to `up_to` from memory, until at most `bytes_max` are left. Entries stay
  // until they are stored, committed and applied; during a rebuild they need not be applied.
  void TrimWindow(Index up_to, size_t bytes_max = 0);
  // Releases the entries whose applying is postponed. The log must be able to read them back.
  void ReleasePostponed() {
    if (postponed_) core_.TrimWindow(core_.commit());
  }
  // Like TrimWindow, for a log that can read entries back. If the replica is applying entries from
  // there already, the later ones need not be applied either.
  void ReleaseToDisk(size_t bytes_max) {
    core_.TrimWindow(applies_from_disk() ? kIndexMax : executed_, bytes_max);
  }

  const Core& core() const { return core_; }
  Index executed() const { return executed_; }
  bool applies_from_disk() const { return executed_ < core_.log().window_start(); }
  // The state machine does not reflect the entries up to executed().
  bool rebuilding() const { return rebuilding_ || incomplete_ || executed_ < complete_at_; }
  // It is rebuilding, but applies entries and may lead; see StateMachine::TakeBack.
  bool incomplete() const { return incomplete_; }
  // The last Flush left work for the next: a long backlog is applied in pieces.
  bool HasMoreToApply() const { return more_to_apply_; }

 private:
  // A write handed to the log, and the messages that wait until it is durable.
  struct Stored {
    uint64_t write_id;
    Index last;  // The write's last entry. A later truncation lowers it.
    bool hard_state;
    std::vector<Core::Envelope> promises;
  };

  void CarryOut();
  void Store();
  void SendMessages();
  void PublishKeepAlives();
  static void Promise(std::vector<Core::Envelope>& promises, Core::Envelope envelope);
  void HandOver();
  void Truncated(Core::Truncation& truncation);
  void Execute();
  size_t ExecuteOne(const Entry& entry);
  void Notify();

  Core core_;
  Transport& transport_;
  LogStorage& log_;
  StateMachine& machine_;

  Index executed_ = 0;
  Index executed_command_ = 0;  // The last entry that changed the state machine, or may have.
  Index notified_commit_ = 0;
  Index complete_at_ = 0;
  bool rebuilding_ = false;
  bool incomplete_ = false;
  bool postponed_ = false;
  bool more_to_apply_ = false;
  size_t arrived_bytes_ = 0;  // The cost of the new entries since the last Execute.
  bool keep_alives_changed_ = false;

  uint64_t last_write_id_ = 0;
  std::optional<uint64_t> replaced_by_;  // The write id that triggers OnReplacedStored.
  size_t hard_states_in_flight_ = 0;
  std::deque<Stored> in_flight_;
  Core::Output output_;  // Reused to avoid allocations.
  std::vector<Entry> read_;
  std::vector<Core::Envelope> alive_;
  std::vector<std::pair<NodeId, SnapshotChunk>> chunks_;
  std::vector<std::pair<NodeId, SnapshotReply>> snapshot_replies_;
};

}  // namespace raft
