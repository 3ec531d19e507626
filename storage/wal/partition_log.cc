#include "storage/wal/partition_log.h"

#include <cassert>

namespace storage {

raft::Position PartitionLog::last() const {
  if (addresses_.empty()) return base_;
  return {.term = addresses_.back().term, .index = base_.index + addresses_.size()};
}

void PartitionLog::Append(raft::Index index, const EntryAddress& address) {
  assert(index > base_.index);
  assert(index <= base_.index + addresses_.size() + 1);
  while (base_.index + addresses_.size() >= index) {
    payload_bytes_ -= addresses_.back().payload_bytes;
    addresses_.pop_back();
  }
  addresses_.push_back(address);
  payload_bytes_ += address.payload_bytes;
}

void PartitionLog::Reset(raft::Position start) {
  addresses_.clear();
  payload_bytes_ = 0;
  base_ = start;
  released = start;
  corrupt = false;
}

void PartitionLog::Release(raft::Position position) {
  while (!addresses_.empty() && base_.index < position.index) {
    payload_bytes_ -= addresses_.front().payload_bytes;
    base_ = {.term = addresses_.front().term, .index = base_.index + 1};
    addresses_.pop_front();
  }
  if (base_.index == position.index) base_ = position;
  if (released.index < position.index) released = position;
}

void PartitionLog::Rebase(raft::Index index) {
  assert(index > released.index);
  assert(index <= base_.index);
  addresses_.clear();
  payload_bytes_ = 0;
  // A later release record supplies an unknown term. Without one, the log has a gap.
  base_ = index == released.index + 1 ? released : raft::Position{.index = index - 1};
}

const EntryAddress* PartitionLog::Find(raft::Index index) const {
  if (index <= base_.index || index > base_.index + addresses_.size()) return nullptr;
  return &addresses_[index - base_.index - 1];
}

std::optional<raft::Term> PartitionLog::TermAt(raft::Index index) const {
  if (index == base_.index) return base_.term;
  const EntryAddress* address = Find(index);
  if (address == nullptr) return std::nullopt;
  return address->term;
}

}  // namespace storage
