#include "server/transfer/redis/transcoding/stream_groups.h"

#include <utility>

#include "storage/rdb/stream.h"

namespace server {

void SpooledGroups::AddGroup(std::string_view name, storage::StreamId last_id,
                             int64_t entries_read) {
  AddCounts();
  group_ = ++groups_;
  std::string progress;
  storage::rdb::AppendId(progress, last_id);
  storage::rdb::AppendLength(progress, static_cast<uint64_t>(entries_read));
  AddNamed({group_, 0, kHead}, name, progress);
}

void SpooledGroups::AddConsumer(std::string_view name, int64_t seen_ms) {
  if (name == storage::kNoOwner) no_owner_ = counts_.size();
  counts_.push_back(0);
  std::string time;
  storage::rdb::AppendFixed(time, seen_ms);
  AddNamed({group_, counts_.size(), kHead}, name, time);
  records_.Add({group_, counts_.size(), kActiveTime}, {time});
}

bool SpooledGroups::AddPending(const storage::PendingEntry& entry, uint64_t consumer) {
  if (consumer >= counts_.size()) return false;
  const uint64_t arrival = counts_[consumer]++;
  std::string bytes;
  storage::rdb::AppendPending(bytes, entry);
  records_.Add({group_, 0, kEntry, entry.id.ms, entry.id.seq}, {bytes});
  SortedRecords::Key owned = {group_, 1 + consumer, kEntry, entry.id.ms, entry.id.seq};
  if (entry.delivered_ms == 0 && consumer == no_owner_)
    owned = {group_, 1 + consumer, kReleased, arrival};
  records_.Add(owned, {storage::rdb::KeyOf(entry.id)});
  return true;
}

void SpooledGroups::AddProducers(storage::StreamProducers::Limits limits,
                                 storage::StreamProducers::Totals totals) {
  AddCounts();
  group_ = kProducers;
  producers_matter_ = limits != storage::StreamProducers::Limits();
  expired_until_ms_ = now_ms_ - static_cast<int64_t>(limits.duration_s) * 1000;
  AddLength({group_, 0, kHead, 0}, limits.duration_s);
  AddLength({group_, 0, kHead, 1}, limits.messages);
  AddLength({group_, UINT64_MAX, kHead, 0}, totals.added);
  AddLength({group_, UINT64_MAX, kHead, 1}, totals.duplicates);
}

void SpooledGroups::AddMessage(std::string_view producer, std::string_view name,
                               storage::StreamId id) {
  if (counts_.empty() || producer != producer_) {
    producer_ = producer;
    counts_.push_back(0);
    AddNamed({group_, counts_.size(), kHead}, producer, "");
  }
  if (std::cmp_greater(id.ms, expired_until_ms_)) producers_matter_ = true;
  std::string bytes;
  storage::rdb::AppendId(bytes, id);
  AddNamed({group_, counts_.size(), kEntry, counts_.back()++}, name, bytes);
}

void SpooledGroups::AddNamed(const SortedRecords::Key& key, std::string_view name,
                             std::string_view rest) {
  std::string length;
  storage::rdb::AppendLength(length, name.size());
  records_.Add(key, {length, name, rest});
}

void SpooledGroups::AddLength(const SortedRecords::Key& key, uint64_t length) {
  std::string bytes;
  storage::rdb::AppendLength(bytes, length);
  records_.Add(key, {bytes});
}

void SpooledGroups::AddCounts() {
  if (group_ == 0) return;
  uint64_t entries = 0;
  for (size_t i = 0; i < counts_.size(); ++i) {
    AddLength({group_, 1 + i, kCount}, counts_[i]);
    entries += counts_[i];
  }
  if (group_ != kProducers) AddLength({group_, 0, kCount}, entries);
  AddLength({group_, 0, kOwnerCount}, counts_.size());
  counts_.clear();
  no_owner_.reset();
}

bool SpooledGroups::Write(storage::rdb::Output& out, bool with_producers) {
  AddCounts();
  storage::rdb::AppendLength(out.buffer(), groups_);
  return records_.Merge([&](const SortedRecords::Key& key, std::string_view record) {
    if (with_producers || (key[0] != kProducers && key[2] != kActiveTime)) out.buffer() += record;
    out.Drain();
    return out.ok();
  });
}

}  // namespace server
