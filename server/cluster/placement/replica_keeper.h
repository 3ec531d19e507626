// Decides when this node opens and wipes replicas, from the registry, the records on disk and
// reported losses. It does no I/O and runs on the home shard's thread.
//
// A replica that may be missing votes or entries is announced as lost instead of being opened. The
// registry then assigns a higher generation. Only then is the old replica wiped and an empty one
// opened, which catches up from its leader. This order survives a crash at any step: save the
// record as kWiping, wipe, save it as kLive with the new generation, open. A record that is kWiping
// at the start is wiped again.
//
// A replica that the registry no longer places here stays until its partition's leader says that
// the group runs without it, since until then it may be needed for a majority. A removed node
// wipes all its replicas at once: the members ignore them, so they could only serve stale data.
//
// A replica of a retired group is wiped at once, also if a new group has taken its id.
//
// In quorum loss recovery, the registry names the most complete replica
// (GroupPlacement::recreated). That replica is re-created from its data as the group's only member,
// and the others join it. An intact replica is first concluded (checkpointed and closed), and then
// counts as lost. Its record stays kLost until no state of the old group remains in it. If
// that fails, the new id is announced as lost, so that the controller chooses again.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/cluster/membership/announcement.h"
#include "server/cluster/membership/registry.h"
#include "storage/disk/data_directory.h"

namespace server {

class ReplicaKeeper {
 public:
  // kLost is persistent, so that a later clean restart does not make a lost replica trusted again.
  using Record = storage::ReplicaRecord;
  using State = Record::State;

  struct Events {
    // Saves all records durably. Returns false on failure.
    std::function<bool(const std::vector<Record>&)> save;
    // Creates the host on its shard. `founders` is the configuration of a group without history;
    // empty for a replica that joins. If it cannot be opened, call OnLost.
    std::function<void(uint32_t partition, raft::NodeId replica,
                       const std::vector<raft::NodeId>& founders)>
        open;
    // Closes the host if it is open, then durably removes its log and checkpoint. Calls `done` on
    // the home thread, never from within `wipe`. After done(false) the keeper retries later.
    std::function<void(uint32_t partition, std::function<void(bool ok)> done)> wipe;
    // Calls GroupMembership::SetWanted if the host is open.
    std::function<void(uint32_t partition, std::vector<raft::NodeId> voters, uint64_t revision)>
        want;
    // Creates the host from a lost replica's data, as the only member of its group. Calls
    // OnRecreated when the host has finished. Optional; without it the replica stays lost.
    std::function<void(uint32_t partition, raft::NodeId replica)> recreate;
    // Runs CheckpointSchedule::Conclude, closes the host, and calls OnConcluded. Optional; without
    // it the replica stays unchanged.
    std::function<void(uint32_t partition)> conclude = nullptr;
    // Closes the host and keeps its files. Optional; without it the host stays open.
    std::function<void(uint32_t partition)> close = nullptr;
    // Calls GroupMembership::Inherit if the host is open. Only heal-with-misses needs it.
    std::function<void(uint32_t partition, raft::Term term)> inherit = nullptr;
    // The next `open` finds the checkpoint of a warm replica, which was not wiped. Optional.
    std::function<void(uint32_t partition)> keep = nullptr;
  };

  // `node` is this node's id, and `records` come from disk. A replica already known to be lost
  // (damaged log, power loss with unsynced writes) has the state kLost. Save that state atomically
  // with the new boot marker, or a crash in between would forget the loss.
  ReplicaKeeper(raft::NodeId node, std::vector<Record> records, Events events);

  // Call this before Start. `reasons` lists, by partition, the replicas that must not be used.
  // `last_on_disk` returns the last position of any lost replica, including one lost in an earlier
  // run. Quorum loss recovery compares these positions.
  void LoseAtStart(const std::map<uint32_t, std::string>& reasons,
                   const std::function<raft::Position(uint32_t partition)>& last_on_disk);

  // Call it after LoseAtStart for a warm replica; see LostReplica. `members` are its checkpoint's.
  void SetWarm(uint32_t partition, const raft::Configuration& members);

  // Opens the live replicas and resumes interrupted wipes. Call it once, after SetRegistry if the
  // disk holds a registry.
  void Start();

  // Round::Move may take back a move that has finished meanwhile. The wiped replica must not vote
  // again, so it is recorded as lost. So is a replica of a group that `next` has replaced. `next`
  // may be saved only once this has returned true.
  [[nodiscard]] bool LoseRecalled(const Registry& next);
  // The newest committed registry that the node has on its disk.
  void SetRegistry(const Registry& registry);
  // A replica has failed or could not be opened. Its host is closed or closing. `last` is the last
  // position of its remaining data, and `log_end` its LogEnd, if known.
  void OnLost(uint32_t partition, const std::string& reason, raft::Position last = kUnknownPosition,
              raft::Position log_end = kUnknownPosition);
  // The files of an unloadable replica are damaged, so no later attempt could load them.
  void OnCorrupt(uint32_t partition);
  // An open replica has had no leader for long, or has one again: see HostOwner::OnStranded.
  void OnStranded(uint32_t partition, std::optional<Stranded> stranded);
  // Completes `conclude`. The host is closed, and its checkpoint covers the log up to `last`.
  void OnConcluded(uint32_t partition, const raft::Position& last);
  // The re-created replica no longer depends on the old group's state.
  void OnRecreated(uint32_t partition);
  // The leader reports that its committed members match the placement of `revision`. Cluster
  // forwards only reports from the newest known term.
  void OnSettled(uint32_t partition, uint64_t revision);
  void Tick(uint64_t now_ms);

  // A lost replica is announced until a new generation replaces it.
  std::vector<LostReplica> lost() const;
  // Includes every open replica that the placement omits, at kUnknownPosition until it is stranded.
  // Recovery could not tell such a replica from a wiped one otherwise.
  std::vector<StrandedReplica> stranded() const;
  // Each stays until its group has settled without that replica.
  const LogEnds& log_ends() const { return log_ends_; }
  std::vector<Record> records() const;
  // Whether this node still has a replica of a retired group with this id. Its reports would be
  // mistaken for those of the present group.
  bool HoldsRetired(uint32_t partition) const;
  size_t replica_count() const { return replicas_.size(); }

 private:
  struct Replica {
    Record record;
    bool open = false;
    bool wiping = false;                      // Waits for OnWiped.
    raft::NodeId concluding = raft::kNobody;  // The replica that waits for OnConcluded.
    std::optional<Stranded> stranded = {};    // While it is open.
    uint64_t retry_ms = 0;
    raft::Position last = kUnknownPosition;  // While it is lost.
    raft::NodeId recreated = raft::kNobody;  // The replica being re-created from this data.
    bool unrecorded = false;                 // It is re-created, but saving its record has failed.
    std::vector<raft::NodeId> warm_voters = {};  // Empty unless it is warm.
    bool has_stopped_warm = false;               // Its files are as that stop has left them.
    bool is_unloadable = false;                  // See LostReplica.
  };

  void Reconcile();
  void Reconcile(uint32_t partition, const GroupPlacement& placement);
  bool IsDiscarded(const Record& record) const;
  bool IsOutgoing(uint32_t partition) const;
  void LoseIfOfOtherGroup(Replica& replica, const GroupPlacement& before,
                          const GroupPlacement& next);
  void MarkLost(Replica& replica, const std::string& reason);
  void Create(uint32_t partition, raft::NodeId replica, const GroupPlacement& placement);
  void Open(Replica& replica);
  void Conclude(Replica& replica, raft::NodeId wanted);
  void Abandon(Replica& replica, const GroupPlacement& placement);
  void Replace(uint32_t partition, const GroupPlacement& placement);
  void Renew(Replica& replica, raft::NodeId wanted);
  void Want(uint32_t partition, const GroupPlacement& placement);
  void Wipe(uint32_t partition);
  void OnWiped(uint32_t partition, bool ok);
  void RetryLater(Replica& replica);
  void PruneUnhealthy();
  bool Save();

  const raft::NodeId node_;
  Events events_;
  std::map<uint32_t, Replica> replicas_;
  // Includes every partition whose replica is lost, stranded or outgoing, so that lost() and
  // stranded() need not walk all replicas. Tick removes the others.
  std::set<uint32_t> unhealthy_;
  std::map<uint32_t, uint64_t> settled_;  // The newest OnSettled revision per partition.
  LogEnds log_ends_;
  std::optional<Registry> registry_;
  bool removed_ = false;  // The registry lists this node as removed.
  bool started_ = false;
  bool unsaved_ = false;  // Saving the records failed. Tick retries.
  uint64_t save_again_ms_ = 0;
  uint64_t now_ms_ = 0;
  uint64_t next_retry_ms_ = UINT64_MAX;  // The earliest retry_ms of all replicas.
};

}  // namespace server
