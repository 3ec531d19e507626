#include "server/partition/host/slot_moves/slot_keeper.h"

#include <string>
#include <utility>

#include "server/partition/execution/log_readers.h"
#include "storage/disk/failpoint.h"

namespace server {

bool SlotKeeper::idle() const {
  return state().in_step() && state().slot_record().foreign.empty() &&
         state().map().MoveOf(state().id()) == nullptr && sender_ == nullptr;
}

bool SlotKeeper::vacant() const {
  return idle() && state().serving() && state().map().SlotsOf(state().id()).empty() &&
         env_.deferred.participant().idle() && !HasActiveReader(state()) &&
         env_.partition.commit() >= env_.partition.entry().last_write();
}

void SlotKeeper::Reset() {
  sender_.reset();
  purge_ = {};
  announced_ = 0;
}

void SlotKeeper::Advance(bool may_walk) {
  if (idle()) return;
  const raft::Term term = state().serving() ? state().term() : 0;
  if (std::exchange(term_, term) != term) Reset();
  if (!state().CanPropose() || awaits_commit_ || env_.partition.admission().disk_full()) return;

  const discovery::SlotMove* move = state().map().MoveOf(state().id());
  const bool leaves = state().in_step() && move != nullptr && move->from == state().id();
  if (sender_ && (!leaves || sender_->epoch() != move->epoch || sender_->failed())) DropSender();
  if (!state().in_step()) CatchUp();
  const SlotRecord& record = state().slot_record();
  if (record.epoch != state().map().EpochOf(state().id())) return;
  if (record.arriving != 0 && (move == nullptr || move->epoch != record.arriving) &&
      state().map().last_epoch() >= record.arriving) {
    // Only a control group that has lost revisions forgets a move.
    env_.partition.slots().Log(
        {SlotEdit::Kind::kRecord,
         {.epoch = record.epoch, .foreign = record.foreign, .attempt = record.attempt}});
  }
  if (record.arriving == 0 && (!record.foreign.empty() || record.adopting))
    return may_walk ? Purge() : ScheduleWalk();
  if (leaves && record.arriving == 0) Send(*move, may_walk);
}

// The replica may change before the step runs, so the step decides again what to do.
void SlotKeeper::ScheduleWalk() {
  if (std::exchange(walk_scheduled_, true)) return;
  env_.status.owner().ScheduleMoveStep(lifetime_.Guard([this] {
    walk_scheduled_ = false;
    Advance(/*may_walk=*/true);
    env_.status.RequestFlush();
  }));
}

void SlotKeeper::Send(const discovery::SlotMove& move, bool may_walk) {
  if (!sender_) sender_ = std::make_unique<SlotSender>(env_, move, targets_attempt_, options_);
  if (!may_walk && sender_->WalksNext()) return ScheduleWalk();
  sender_->Continue();
  if (state().in_step()) return;
  DropSender();
  Announce();
}

void SlotKeeper::DropSender() {
  if (sender_->failed()) env_.status.Report("starts its move of slots again");
  targets_attempt_ = sender_->replaces();
  sender_->Unlock();
  sender_.reset();
}

// The log and the node's map differ in the partition's epoch.
void SlotKeeper::CatchUp() {
  const discovery::PartitionMap& map = state().map();
  const SlotRecord record = state().slot_record();
  const discovery::SlotEpoch epoch = map.EpochOf(state().id());
  const discovery::SlotMove* move = map.MoveOf(state().id());
  if (record.epoch == epoch) return;  // It is adopting.
  if (move != nullptr && move->epoch == record.epoch) return Announce();
  if (record.epoch > map.last_epoch()) return;  // The node's registry is old.
  purge_ = {};
  if (record.arriving == epoch && record.complete) {
    (void)storage::Failpoint("slots.arriving");
    env_.partition.slots().Log(
        {SlotEdit::Kind::kRecord, {.epoch = epoch, .attempt = record.attempt}});
    const discovery::SlotSet slots = record.foreign_keys().slots;
    const bool owns_slots = slots.Without(map.SlotsOf(state().id())).empty();
    return env_.status.Report("has received " +
                              (owns_slots ? "slots " + slots.ToString() : "keys") +
                              " epoch=" + std::to_string(epoch));
  }
  // The partition is new, or has lost entries with a majority of its replicas. The keys of an
  // incomplete move may be outdated.
  const discovery::KeySet foreign =
      map.KeysOf(discovery::SlotSet::All().Without(map.SlotsOf(state().id())))
          .With(record.foreign_keys());
  env_.partition.slots().Log({SlotEdit::Kind::kRecount,
                              {.epoch = epoch,
                               .adopting = true,
                               .foreign = foreign.ToString(),
                               .attempt = record.attempt}});
}

void SlotKeeper::AfterCommit(const std::function<void()>& then) {
  awaits_commit_ = true;
  env_.replies.AnswerWhenOpen({.index = env_.partition.entry().last_write()}, {},
                              lifetime_.Guard([this, then](const Outcome& outcome) {
                                awaits_commit_ = false;
                                if (outcome.status == Outcome::Status::kReplied) then();
                                env_.status.RequestFlush();
                              }));
}

// Reports the move once its decision is committed. Nodes pass it on to each other at once, so that
// no client waits until the control group has recorded it.
void SlotKeeper::Announce() {
  const discovery::SlotEpoch epoch = state().slot_record().epoch;
  if (announced_ == epoch) return;
  AfterCommit([this, epoch] {
    announced_ = epoch;
    (void)storage::Failpoint("slots.left");
    env_.status.owner().OnSlotsMoved(env_.status.host(), epoch);
  });
}

// Each slice waits for the commit of the last, so the deletions cannot flood the log.
void SlotKeeper::Purge() {
  constexpr size_t kBytesPerKey = 128;
  Partition& partition = env_.partition;
  const storage::Keyspace& keyspace = partition.keyspace();
  // SWAPDB may put foreign keys behind the walk.
  if (std::exchange(swaps_seen_, keyspace.swaps()) != keyspace.swaps()) purge_ = {};
  SlotEdit edit;
  purge_.Next(keyspace, options_.slice_bytes / kBytesPerKey + 1,
              [&](int database, const storage::ItemHead& item) {
                if (keyspace.IsForeign(item.key()))
                  edit.changes.push_back({.database = database, .key = std::string(item.key())});
              });
  if (!edit.changes.empty()) partition.slots().Log(edit);
  if (purge_.done()) {
    purge_ = {};
    const SlotRecord& record = state().slot_record();
    partition.slots().Log(
        {SlotEdit::Kind::kRecord, {.epoch = record.epoch, .attempt = record.attempt}});
  }
  (void)storage::Failpoint("slots.purging");
  AfterCommit([] {});
}

}  // namespace server
