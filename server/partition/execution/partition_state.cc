#include "server/partition/execution/partition_state.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace server {

PartitionState::PartitionState(const PartitionOptions& options)
    : options_(options),
      keyspace_(std::make_unique<storage::Keyspace>(options.hash_seed)),
      random_state_(options.random_seed),
      thresholds_(options.thresholds) {}

void PartitionState::Start(const raft::Replica::Restored& restored, raft::Transport& transport,
                           raft::LogStorage& log, raft::StateMachine& machine) {
  assert(!started());
  replica_ = std::make_unique<raft::Replica>(options_.raft, restored, transport, log, machine);
}

int64_t PartitionState::ReplicasWith(raft::Index index) const {
  return std::ranges::count_if(core().followers(), [&](const raft::Progress& follower) {
    return core().configuration().IsVoter(follower.id) && follower.match >= index;
  });
}

void PartitionState::set_slot_record(SlotRecord record) {
  slot_record_ = std::move(record);
  in_step_ = slot_record_.epoch == map_.EpochOf(id()) && !slot_record_.adopting;
}

void PartitionState::SetTime(int64_t wall_ms, uint64_t monotonic_ms) {
  assert(time_ == &own_time_);
  own_time_ = {wall_ms, std::max(own_time_.monotonic_ms, monotonic_ms)};
}

void PartitionState::RunAsOf(int64_t wall_ms, base::FunctionRef<void()> work) {
  const IterationTime then{wall_ms, monotonic_ms(), time_->excused_ms};
  const IterationTime* now = std::exchange(time_, &then);
  work();
  time_ = now;
}

void PartitionState::AdvanceTime(uint64_t monotonic_ms) {
  own_time_.monotonic_ms = std::max(own_time_.monotonic_ms, monotonic_ms);
}

}  // namespace server
