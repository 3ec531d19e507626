#include "server/partition/execution/admission_control.h"

#include <algorithm>

#include "server/call/peer_commands.h"
#include "storage/keyspace/tiering/compressor.h"

namespace server {
namespace {

// Counts the voting followers that answer this leader.
int64_t ActiveReplicas(const raft::Core& core) {
  return std::ranges::count_if(core.followers(), [&core](const raft::Progress& follower) {
    return core.configuration().IsVoter(follower.id) && core.IsActive(follower.id);
  });
}

// Keys keep an eighth of the limit, whatever else takes the memory. One of several partitions
// cannot tell what the others hold.
bool CanFreeMemory(const PartitionState& state, const Eviction& eviction) {
  const storage::Keyspace& keyspace = state.keyspace();
  const bool may_free = eviction.policy().order != storage::EvictionPolicy::Order::kNone ||
                        keyspace.tally().record_bytes != 0;
  return may_free && ((state.map().partitions() > 1 && eviction.policy().evicts_any()) ||
                      keyspace.memory_bytes() > state.options().memory.limit_bytes() / 6);
}

// Whether a follower may serve reads. A cache's partition may continue without this replica.
bool IsCurrent(const PartitionState& state, uint64_t monotonic_ms) {
  if (!state.needs_node_lease()) return state.in_step();
  return state.in_step() && monotonic_ms < state.node_lease_end_ms() &&
         state.leader() != raft::kNobody;
}

// An incomplete standby runs the steps that load a base or move slots, and counts its keys for
// INFO.
bool AwaitsKeys(const Command& command, const PartitionState& state) {
  return IsIncomplete(state.standby_state()) && &command != &commands::kTransactionReplay &&
         &command != &commands::kTransactionWrite && &command != &commands::kSlotChunk &&
         &command != &commands::kDatabasesInfo;
}

}  // namespace

Admission AdmissionControl::Admit(const Command& command, bool stale, uint64_t monotonic_ms,
                                  bool nested) {
  if (!state_.started() || replacing_ || state_.has_unlogged_evictions())
    return Admission::kLoading;
  if (entry_.full() && !nested) [[unlikely]]
    entry_.Seal();
  const raft::Replica& replica = state_.replica();
  // serving() is stale if leadership was lost earlier in this event loop iteration.
  const bool leads = state_.serving() && replica.IsServing();
  if (!leads) {
    // A follower holds only committed state, unless it is a former leader that awaits a rebuild. A
    // learner's data may be arbitrarily old.
    if (stale && (command.flags & kWrite) == 0 && !state_.IsLeader() && !replica.rebuilding() &&
        IsCurrent(state_, monotonic_ms) && !AwaitsKeys(command, state_) &&
        replica.core().configuration().IsVoter(state_.options().raft.id)) {
      return Admission::kYes;
    }
    const raft::NodeId leader = replica.core().leader();
    const bool elsewhere = leader != raft::kNobody && leader != state_.options().raft.id;
    return elsewhere ? Admission::kMoved : Admission::kNoLeader;
  }
  if (!state_.in_step() || monotonic_ms >= state_.node_lease_end_ms()) [[unlikely]]
    return Admission::kNoLeader;
  if (AwaitsKeys(command, state_)) [[unlikely]]
    return Admission::kLoading;
  if ((command.flags & kWrite) != 0) {
    if (!replica.CanPropose()) return Admission::kNoLeader;
    if (state_.is_standby()) [[unlikely]]
      return Admission::kReadOnly;
    if (writes_refused_ != Admission::kYes) [[unlikely]]
      return writes_refused_;
    if (replicas_min_ > 0 && ActiveReplicas(replica.core()) + redis_replicas_ < replicas_min_)
      return Admission::kFewReplicas;
  }
  if ((command.flags & kMayWrite) != 0 && !replica.CanPropose()) return Admission::kNoLeader;
  if (!gates_.reads_by_round() && !replica.HasReadLease(monotonic_ms)) return Admission::kNoLeader;
  if (!command.Has(kGrows | kMayGrow | kMayWrite)) return Admission::kYes;
  if (command.verb() == Verb::kRestore && state_.keyspace().compressor() != nullptr) [[unlikely]]
    state_.keyspace().compressor()->Insist();
  if (eviction_.uses_reserve() && !nested) [[unlikely]]
    eviction_.CompressReserve();
  // Evict only before a script starts, so that no key disappears between its reads and writes.
  if (eviction_.over_memory() || eviction_.exhausted()) [[unlikely]] {
    // An exhausted node that can free memory lets the command wait; see GrowthMeter.
    if (!nested)
      could_evict_ =
          eviction_.EvictSome() && (!eviction_.exhausted() || CanFreeMemory(state_, eviction_));
    if (command.verb() == Verb::kRestore && eviction_.MayRestore()) return Admission::kYes;
    if ((command.flags & kGrows) != 0 && !could_evict_) return Admission::kOutOfMemory;
  }
  return Admission::kYes;
}

}  // namespace server
