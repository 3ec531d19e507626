#include "server/partition/host/partition_host.h"

#include <algorithm>
#include <cassert>

#include "base/field_codec.h"
#include "server/partition/execution/log_readers.h"

namespace server {
namespace {

constexpr uint64_t kQuietTickMs = 1000;

bool HasStableLeader(const PartitionState& state) {
  const raft::Core& core = state.core();
  if (core.role() == raft::Role::kLeader) return !core.transferring() && !core.holds_appends();
  return core.HearsItsLeader(state.monotonic_ms());
}

}  // namespace

PartitionHost::PartitionHost(const Options& options, const Environment& environment)
    : status_(*this, environment.owner),
      transport_(environment.transport),
      log_(environment.log == nullptr
               ? nullptr
               : std::make_unique<PartitionLog>(*environment.log, options.partition.id)),
      partition_(options.partition, *this, environment.owner),
      verifier_(partition_, options.partition.raft.id,
                [this](raft::NodeId to, const std::string& report) {
                  status_.owner().SendDigest(*this, to, report);
                }),
      saver_(environment.store == nullptr
                 ? nullptr
                 : std::make_unique<CheckpointSaver>(partition_, *environment.store,
                                                     environment.executor, environment.limits)),
      loader_(partition_.state(), environment.store, environment.executor),
      membership_(status_, partition_, options),
      retention_(status_, partition_, environment, saver_.get(), membership_, options),
      snapshots_(status_, partition_, saver_.get(), loader_, retention_, environment,
                 options.snapshot_chunk_bytes),
      recovery_(status_, partition_, environment, log_.get(), saver_.get(), loader_, snapshots_,
                options),
      checkpoints_(status_, partition_, saver_.get(), retention_, snapshots_, recovery_,
                   membership_, environment.limits, options.checkpoint_log_bytes),
      leader_watch_(status_, partition_.state()),
      replies_(status_, partition_),
      deferred_(status_, partition_, replies_, options),
      tier_(status_, partition_, snapshots_, environment, [this] { deferred_.OnValuesArrived(); }),
      send_keys_(environment.send_keys),
      key_restorer_(status_, partition_, recovery_, send_keys_, logged()),
      driver_(status_, partition_, saver_.get(), retention_, snapshots_, recovery_, deferred_,
              tier_, key_restorer_),
      slots_({status_, partition_, replies_, deferred_},
             {options.slot_slice_bytes, options.slot_slice_bytes / 8}) {
  partition_.state().set_has_log(logged());
}

void PartitionHost::Load() {
  recovery_.Load([this](const raft::Replica::Restored& restored) {
    driver_.Start(restored, transport_, log_ ? static_cast<raft::LogStorage&>(*log_) : no_log_);
    // An unreadable entry may have held the group's configuration.
    if (!recovery_.CheckLogReadable()) return;
    status_.RequestFlush();
    status_.owner().OnRoleChanged(*this);
    deferred_.RunWaiting();
  });
}

raft::Index PartitionHost::StartLog(storage::SharedLog& log) {
  assert(!logged());
  assert(membership_.alone());  // A follower would need the entries from before.
  // The effects of the open entry may not have been recorded. A flush may run waiting commands.
  do {
    Flush();
  } while (!partition_.entry().empty());
  log.Reset(id(), core().last(), {.term = core().term(), .voted_for = core().id()});
  log_ = std::make_unique<PartitionLog>(log, id());
  partition_.state().set_has_log(true);
  no_log_.ContinueIn(*log_);
  retention_.StartLog(log);
  recovery_.set_partition_log(*log_);
  partition_.entry().StartLogging();
  return core().last().index;
}

void PartitionHost::SetLive(const Live& live) {
  status_.set_quiet(false);
  deferred_.set_election_wait_ms(live.election_wait_ms);
  deferred_.set_waiting_bytes_max(live.waiting_bytes_max);
  checkpoints_.SetLive(live);
  partition_.gates().set_reads_by_round(live.reads_by_round);
  state().set_thresholds(live.thresholds);
  partition_.eviction().SetPolicy(live.eviction, live.evictions_at_once);
}

void PartitionHost::SetMap(const discovery::PartitionMap& map) {
  const bool has_new_slots = map.EpochOf(id()) != state().map().EpochOf(id());
  partition_.SetMap(map);
  if (has_new_slots) deferred_.OnSlotsChanged();
  if (!partition_.started() || (slots_.idle() && !has_new_slots)) return;
  status_.set_quiet(false);
  status_.RequestFlush();
}

std::vector<Deferred> PartitionHost::Close() {
  if (partition_.started()) replies_.ServeWaiters();
  verifier_.Abandon();
  shortage().End();
  partition_.feed().OnGap();
  replies_.FailAll();
  return deferred_.Close();
}

void PartitionHost::OnMessage(raft::NodeId from, const raft::Message& message) {
  if (!partition_.started() || isolated_mark) return;  // Raft resends dropped messages.
  if (lost() && !state().IsLeader()) return;           // The end of its log has been reported.
  if (snapshots_.committing() && raft::TermOf(message) > core().term()) return;
  // Waiting commands need a Flush, because the message may renew the lease.
  const bool is_idle = !deferred_.has_waiting() && !active_mark && partition_.idle();
  if (is_idle && replica().TakeQuietly(partition_.monotonic_ms(), from, message)) return;
  status_.set_quiet(false);
  status_.RequestFlush();
  driver_.OnMessage(from, message);
  snapshots_.DropKeptIfUseless();
}

void PartitionHost::OnKeysMessage(raft::NodeId node, std::string_view encoded) {
  std::optional<KeysMessage> message = base::DecodeFields<KeysMessage>(encoded);
  if (!message || isolated_mark) return;
  if (message->request) key_sender_.OnRequest(node, std::move(*message->request));
  if (message->piece) key_restorer_.OnPiece(node, std::move(*message->piece));
  status_.set_quiet(false);
  status_.RequestFlush();
}

void PartitionHost::Tick(uint64_t monotonic_ms) {
  driver_.Tick(monotonic_ms);
  if (!partition_.started() || !recovery_.CheckLogReadable()) return;
  status_.RequestFlush();
  snapshots_.Tick(monotonic_ms);
  verifier_.Tick(monotonic_ms);
  deferred_.Tick(monotonic_ms);
  if (partition_.CanPropose() && !partition_.admission().disk_full())
    LogReaders(state(), partition_.entry()).DropAbandoned();
  retention_.Tick(monotonic_ms, snapshots_.sending_to());
  recovery_.Tick(checkpoints_.concluding());
  checkpoints_.Tick();
  leader_watch_.Tick(monotonic_ms, snapshots_.loading() || shortage().active());
  membership_.Reconfigure(
      monotonic_ms, [this](raft::NodeId successor) { return tier_.handover().IsWarm(successor); });
  status_.set_quiet(HasNothingToWaitFor());
  quiet_.last = core().last().index;
  quiet_.until_ms = monotonic_ms + kQuietTickMs;
}

bool PartitionHost::HasNothingToWaitFor() const {
  return HasStableLeader(state()) && membership_.idle() && partition_.idle() && deferred_.idle() &&
         !snapshots_.transferring() && !snapshots_.checkpoint_wanted() && !checkpoints_.running() &&
         !checkpoints_.waiting() && !checkpoints_.has_result() && !recovery_.rebuilding() &&
         !shortage().WantsTick() && !driver_.wants_ticks() && !verifier_.running() &&
         !verifier_.digesting() && !TransfersKeys() && (slots_.idle() || !state().IsLeader());
}

bool PartitionHost::TickQuietly(uint64_t monotonic_ms) {
  if (!quiet() || active_mark || monotonic_ms >= quiet_.until_ms) return false;
  if (core().last().index != quiet_.last) return false;
  if (core().role() == raft::Role::kFollower) return core().HearsItsLeader(monotonic_ms);
  return partition_.idle() && replica().BeatQuietly(partition_.monotonic_ms());
}

bool PartitionHost::WantsTick(uint64_t monotonic_ms) const {
  if (!partition_.started() || deferred_.WantsTick(monotonic_ms) || snapshots_.transferring() ||
      shortage().WantsTick() || driver_.wants_ticks() || TransfersKeys())
    return true;
  return core().WantsTick(monotonic_ms) || (state().serving() && !slots_.idle());
}

// A follower without a log that catches up acknowledges only what it has applied. Otherwise the
// whole backlog would collect in its memory. No commit waits for these entries.
bool PartitionHost::HoldsAcknowledgements() const {
  if (!partition_.started() || state().IsLeader() || no_log_.has_hard_state()) return false;
  if (key_restorer_.holds_entries()) return retention_.window_overdrawn();
  if (state().replica().rebuilding() && !key_restorer_.active()) return false;
  return core().known_commit() > core().last().index && state().executed() < core().commit();
}

void PartitionHost::Flush() {
  deferred_.ServeBlocked();  // Applied entries may unblock READONLY clients on a follower.
  slots_.Continue();
  deferred_.ServeUnlocked();
  driver_.Flush();
  // The replica may have been told to hand over or to suspect its leader.
  status_.set_quiet(quiet() && HasStableLeader(state()));
  // The flush may have established a leader or renewed the lease.
  if (deferred_.has_waiting()) {
    deferred_.RunWaiting();
    driver_.Flush();
  }
  if (log_ == nullptr && !HoldsAcknowledgements()) {
    // Without a log, storing completes at once. Each completion may produce more to store.
    while (const std::optional<uint64_t> write_id = no_log_.TakeStored()) {
      driver_.OnStored(*write_id);
      driver_.Flush();
    }
  }
  if (partition_.started()) driver_.TrimWindow();
  key_restorer_.Flush(/*may_wait=*/!checkpoints_.concluding(), tier_.is_behind());
  key_sender_.Flush();
  tier_.Flush();
}

void PartitionHost::OnLogSafe(uint64_t sequence) {
  if (log_ == nullptr) return;
  const std::optional<uint64_t> write_id = log_->TakeStored(sequence);
  if (!write_id) return;
  status_.set_quiet(false);
  driver_.OnStored(*write_id);
  status_.RequestFlush();
}

void PartitionHost::OnEffectFailed(const std::string& reply, bool lacks_value) {
  if (lacks_value) return status_.Lose("cannot apply a change: " + reply);
  status_.owner().Report(*this, /*error=*/true, "cannot do what its leader did: " + reply);
}

// Concluding commits entries that the group may still replace. Neither a peer nor a client must
// learn of that.
void ConcludeAlone(PartitionHost& host) {
  if (std::exchange(host.isolated_mark, true)) return;
  host.partition().admission().set_replacing(true);  // Commands get LOADING.
  host.replies().FailAll();
  host.checkpoints().Conclude();
}

uint64_t EntriesToApply(const PartitionHost& host) {
  if (host.lost()) return 0;
  if (!host.partition().started() || host.indexing.pending || host.shortage().active() ||
      host.state().has_unlogged_evictions() || host.state().replica().incomplete())
    return UINT64_MAX;
  const raft::Index last = host.core().last().index;
  return last - std::min(host.state().executed(), last);
}

}  // namespace server
