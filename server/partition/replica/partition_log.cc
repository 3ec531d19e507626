#include "server/partition/replica/partition_log.h"

#include <algorithm>

namespace server {

void PartitionLog::Store(uint64_t write_id, const std::optional<raft::HardState>& hard_state,
                         std::span<const raft::Entry> entries) {
  uint64_t sequence = 0;
  if (hard_state) sequence = log_.AppendHardState(partition_, *hard_state);
  if (!entries.empty()) sequence = std::max(sequence, log_.AppendEntries(partition_, entries));
  pending_.push_back({write_id, sequence});
}

void PartitionLog::ResetTo(const raft::SnapshotInfo& info) { log_.Reset(partition_, info.last); }

std::optional<raft::Term> PartitionLog::TermAt(raft::Index index) const {
  return log_.TermAt(partition_, index);
}

std::vector<raft::Entry> PartitionLog::Read(raft::Index first, size_t bytes_max) const {
  std::vector<raft::Entry> entries = log_.Read(partition_, first, bytes_max);
  const raft::Index present = log_.FirstIndex(partition_);
  const bool held = present != 0 && first >= present && first <= log_.Last(partition_).index;
  if (entries.empty() && held && log_.read_error()) unreadable_ = log_.read_error()->what;
  for (raft::Entry& entry : entries) {
    if (entry.index > no_configurations_to_) break;
    if (entry.kind != raft::EntryKind::kConfiguration) continue;
    entry.kind = raft::EntryKind::kNoop;
    entry.payload = nullptr;
  }
  return entries;
}

std::optional<uint64_t> PartitionLog::TakeStored(uint64_t sequence) {
  std::optional<uint64_t> write_id;
  while (!pending_.empty() && pending_.front().sequence <= sequence) {
    write_id = pending_.front().write_id;
    pending_.pop_front();
  }
  return write_id;
}

}  // namespace server
