// Decides which replicas live on this node, and when one makes way: what the registry wants, what
// was lost here, and what is on the disk. On the home shard's thread; free of I/O of its own.
//
// A replica that may have forgotten is not opened. It is announced as lost, the registry gives the
// node a new replica of a higher generation, and only then is the old one wiped and the new one
// opened, empty, to be brought up to date by its leader. In this order, so that a crash at any step
// finds its way back: save the record as kWiping, wipe, save it as kLive with the new generation,
// open. A record found kWiping is wiped again.
//
// A replica that the registry no longer places here stays until its partition's leader says that
// the group runs without it, since until then it may be needed for a majority.
//
// When a majority of a group is lost, the registry names the replica that reaches furthest: it goes
// on alone with what it has, as a new replica, and the others join it (RegistryPlace::reborn). One
// that was not lost is concluded first, and then counts as lost. Its record stays that of the lost
// one until nothing of the old group is left in it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/cluster/announcement.h"
#include "server/cluster/registry.h"
#include "storage/disk/data_directory.h"

namespace server {

class ReplicaKeeper {
 public:
  // kLost is on disk too: a replica that may have forgotten must not be trusted again because the
  // next restart was a clean one.
  using Record = storage::ReplicaRecord;
  using State = Record::State;

  struct Events {
    // All records, durable when it returns; false if that failed.
    std::function<bool(const std::vector<Record>&)> save;
    // Creates the host on its shard. `founders` is the configuration of a group without history;
    // empty for a replica that joins. If it cannot be opened, call OnLost.
    std::function<void(uint32_t partition, raft::NodeId replica,
                       const std::vector<raft::NodeId>& founders)>
        open;
    // Closes the host if it is open, then removes its log and checkpoint. They are gone, durably,
    // when done(true) is called, on the home thread, never from within wipe itself; done(false) if
    // that failed, and the keeper tries again later.
    std::function<void(uint32_t partition, std::function<void(bool ok)> done)> wipe;
    // To the host, if it is open: see PartitionHost::SetWanted.
    std::function<void(uint32_t partition, std::vector<raft::NodeId> voters, uint64_t revision)>
        want;
    // Creates the host on what the lost replica left, as the only member of its group: see
    // PartitionHost::Options::reborn. Calls OnRecreated when the host says so. May be empty: such a
    // replica then stays lost.
    std::function<void(uint32_t partition, raft::NodeId replica)> rebirth;
    // See PartitionHost::Conclude. Closes the host then, and calls OnConcluded. May be empty: such
    // a replica then stays as it is.
    std::function<void(uint32_t partition)> conclude = nullptr;
  };

  // `node`: this node's id. `records`: from the disk. A replica found to be lost before the start
  // (its log is damaged, the machine went down with unsynced writes) comes with state kLost: write
  // that down together with the mark of the new boot, or a crash in between forgets it.
  ReplicaKeeper(raft::NodeId node, std::vector<Record> records, Events events);

  // What was found at the start, before Start: `reasons` are replicas that must not be used, by
  // partition. `last_on_disk` says how far a lost replica reaches, one that was found lost by an
  // earlier start as well: should all of a group be lost, it goes on from the furthest.
  void LoseAtStart(const std::map<uint32_t, std::string>& reasons,
                   const std::function<raft::Position(uint32_t partition)>& last_on_disk);

  // Opens what lives here, and wipes again what was being wiped. Call it once, with the registry
  // that the disk holds set before, if it holds one.
  void Start();

  // The newest committed registry that the node has on its disk.
  void SetRegistry(const Registry& registry);
  // A replica that was open, or could not be opened, has failed; its host is closed or about to be.
  // `last`: where what is left of it ends, if that is known.
  void OnLost(uint32_t partition, const std::string& reason,
              raft::Position last = kUnknownPosition);
  // An open replica has had no leader for long, or has one again: see PartitionHost::Owner.
  void OnStranded(uint32_t partition, std::optional<Stranded> stranded);
  // What `conclude` asked for: the host is closed, and its checkpoint holds all up to `last`.
  void OnConcluded(uint32_t partition, const raft::Position& last);
  // The host that `rebirth` made stands on its own now.
  void OnRecreated(uint32_t partition);
  // The partition's leader says that its committed members are those that the registry wanted at
  // `revision`. Cluster passes these on, of leaders that no newer term is known to have replaced.
  void OnSettled(uint32_t partition, uint64_t revision);
  void Tick(uint64_t now_ms);

  // Announced until a new generation takes its place.
  std::vector<LostReplica> lost() const;
  std::vector<StrandedReplica> stranded() const;
  std::vector<Record> records() const;
  size_t replica_count() const { return replicas_.size(); }

 private:
  struct Replica {
    Record record;
    bool open = false;
    bool wiping = false;                    // Under way; its outcome comes.
    bool concluding = false;                // Likewise.
    std::optional<Stranded> stranded = {};  // While it is open.
    uint64_t retry_ms = 0;
    raft::Position last = kUnknownPosition;  // While it is lost.
    raft::NodeId reborn = raft::kNobody;  // The replica that goes on with what the lost one left.
  };

  void Reconcile();
  void Reconcile(uint32_t partition, const RegistryPlace& place);
  void MarkLost(Replica& replica, const std::string& reason);
  void Create(uint32_t partition, raft::NodeId replica, const RegistryPlace& place);
  void Open(Replica& replica);
  void Conclude(Replica& replica);
  void Replace(uint32_t partition, const RegistryPlace& place);
  void Want(uint32_t partition, const RegistryPlace& place);
  void Wipe(uint32_t partition);
  void OnWiped(uint32_t partition, bool ok);
  void RetryLater(Replica& replica);
  void PruneUnhealthy();
  bool Save();

  const raft::NodeId node_;
  Events events_;
  std::map<uint32_t, Replica> replicas_;
  // Includes every partition whose replica is lost or stranded, so that lost() and stranded() need
  // not walk all replicas. Tick removes those that have recovered.
  std::set<uint32_t> unhealthy_;
  std::map<uint32_t, uint64_t> settled_;  // Per partition, the newest that its leader said.
  std::optional<Registry> registry_;
  bool started_ = false;
  bool unsaved_ = false;  // The disk refused the records; Tick tries again.
  uint64_t save_again_ms_ = 0;
  uint64_t now_ms_ = 0;
  uint64_t next_retry_ms_ = UINT64_MAX;  // Of any replica.
};

}  // namespace server
