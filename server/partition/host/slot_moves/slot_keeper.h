// Keeps a leader's log in step with its node's map of the slots (docs/internals/slots.md). It runs
// the moves that leave the partition, takes over the slots that have arrived, and deletes the keys
// that the partition does not own.
#pragma once

#include <cstdint>
#include <memory>

#include "base/lifetime.h"
#include "server/partition/host/slot_moves/key_walk.h"
#include "server/partition/host/slot_moves/slot_sender.h"

namespace server {

class SlotKeeper {
 public:
  SlotKeeper(const SlotSender::Environment& env, const SlotCopier::Options& options)
      : env_(env), options_(options) {}

  // Takes the next step, or schedules it if it walks keys. Call it before each flush.
  void Continue() { Advance(/*may_walk=*/false); }

  // The replica takes part in no move, and has no foreign keys.
  bool idle() const;
  // It leads, and has committed that it has neither slots nor open transactions. That lasts until a
  // move gives it slots, so its group may be retired.
  bool vacant() const;

 private:
  void Advance(bool may_walk);
  void ScheduleWalk();
  void Reset();
  void CatchUp();
  void Announce();
  void Purge();
  void Send(const discovery::SlotMove& move, bool may_walk);
  void DropSender();
  void AfterCommit(const std::function<void()>& then);
  const PartitionState& state() const { return env_.partition.state(); }

  const SlotSender::Environment env_;
  const SlotCopier::Options options_;
  raft::Term term_ = 0;  // The rest is valid while the replica serves in this term.
  std::unique_ptr<SlotSender> sender_;
  uint64_t targets_attempt_ = 0;
  KeyWalk purge_;
  uint64_t swaps_seen_ = 0;  // Keyspace::swaps at its last slice.
  bool awaits_commit_ = false;
  bool walk_scheduled_ = false;
  discovery::SlotEpoch announced_ = 0;
  base::Lifetime lifetime_;
};

}  // namespace server
