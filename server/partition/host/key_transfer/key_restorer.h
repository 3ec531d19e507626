// Gets a replica's MissingKeys from a peer, so that the replica is complete again
// (docs/internals/replication.md#when-the-leader-is-deposed).
//
// A peer sends keys as of the last entry that it has applied. This replica applies the log up to
// that same entry and no further, until the transfer has ended.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>

#include "base/memory_budget.h"
#include "server/partition/execution/partition.h"
#include "server/partition/host/key_transfer/key_messages.h"
#include "server/partition/replica/host_owner.h"
#include "server/partition/replica/replica_recovery.h"
#include "storage/keyspace/value_builder.h"

namespace server {

class KeyRestorer {
 public:
  // Without `send`, it takes nothing back. `is_logged`: the replica has a log on disk.
  KeyRestorer(HostStatus& status, Partition& partition, ReplicaRecovery& recovery,
              const SendKeysMessage& send, bool is_logged)
      : status_(status),
        partition_(partition),
        recovery_(recovery),
        send_(send),
        is_logged_(is_logged) {}

  // See raft::StateMachine::TakeBack.
  bool TakeBack(std::span<const raft::Entry> entries);
  void OnPiece(raft::NodeId node, KeysPiece piece);
  // Call it after the replica's Flush. `may_wait` is false once no peer will answer any more.
  // `needs_checkpoint`: values that wait to be written to disk crowd the memory.
  void Flush(bool may_wait, bool needs_checkpoint);

  bool active() const { return state_.started() && state_.replica().incomplete(); }
  bool holds_entries() const;  // The replica must not apply the next entry.

 private:
  struct Transfer {
    raft::NodeId node = raft::kNobody;
    uint64_t sequence = 0;
    uint64_t asked_ms = 0;
    std::optional<raft::Position> position = {};
    std::optional<KeysPiece> piece = {};              // It waits for this replica's log.
    std::optional<storage::ValueBuilder> value = {};  // Of a key with several parts.
  };

  bool IsCaughtUp() const;
  raft::NodeId ChoosePeer() const;
  void Begin();
  void Ask(KeysRequest request);
  bool Continue();
  bool Take(const ValuePart& part);
  bool HandOver();
  void GiveUp(bool may_wait);
  void Complete();

  HostStatus& status_;
  Partition& partition_;
  PartitionState& state_ = partition_.state();
  MissingKeys& missing_ = partition_.applier().missing();
  ReplicaRecovery& recovery_;
  const SendKeysMessage& send_;
  const bool is_logged_;
  std::optional<Transfer> transfer_;
  uint64_t transfers_ = 0;
  uint64_t ask_due_ms_ = 0;
  uint64_t began_ms_ = 0;
  raft::Term term_ = 0;
  std::optional<uint64_t> give_up_ms_;  // Each piece and each election postpones it.
  std::set<storage::KeyName> asked_;    // By the last transfer.
  size_t left_keys_ = 0;                // After the last transfer that has had a piece.
  int setbacks_ = 0;                    // Counts such transfers that have not lowered that number.
  bool has_handed_over_ = false;
};

}  // namespace server
