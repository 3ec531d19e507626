#include "storage/types/stream_view.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "storage/types/stream_codec.h"
#include "storage/types/varint.h"

namespace storage {
namespace {

constexpr size_t kKeptRecordBytes = 96;  // A node of a map.

template <typename Value>
auto NextNamed(const StreamNames<Value>& names, const std::optional<std::string>& cursor) {
  const auto next = cursor ? names.upper_bound(std::string_view(*cursor)) : names.begin();
  return next != names.end() ? &*next : nullptr;
}

}  // namespace

size_t StreamView::Block::memory_bytes() const {
  return kKeptRecordBytes + erasures.capacity() + (copy ? sizeof *copy + copy->memory_bytes() : 0);
}

StreamView::StreamView(const Stream& stream, bool pending_by_id)
    : stream_(stream), pending_by_id_(pending_by_id), unread_blocks_(stream.blocks().size()) {
  stream.views().Add(*this);
  EncodeStreamHead(stream, queued());
  if (unread_blocks_ > 0) last_base_ = stream.blocks().back().base();
  group_heads_.unread = stream.groups().size();
  if (const StreamProducers* producers = stream.producers()) {
    EncodeProducersHead(*producers, producers_head_);
    producers_.unread = producers->Count(/*now_ms=*/0).producers;
  }
}

// Calls `change` if the view still depends on the stream's block with this base.
template <typename Change>
void StreamView::ChangeBlock(StreamId base, const Change& change) {
  if (unread_blocks_ == 0 || base < first_base_ || base > last_base_) return;
  const auto [found, is_first] = blocks_.try_emplace(base);
  Block& kept = found->second;
  if (kept.is_new || kept.copy) return;
  if (!is_first) preserved_bytes_ -= kept.memory_bytes();
  change(kept);
  preserved_bytes_ += kept.memory_bytes();
}

void StreamView::OnBlockAdded(const StreamBlock& block) {
  ChangeBlock(block.base(), [](Block& kept) { kept.is_new = true; });
}

void StreamView::OnBlockDropped(const std::shared_ptr<const StreamBlock>& block) {
  ChangeBlock(block->base(), [&](Block& kept) { kept.copy = block; });
}

void StreamView::BeforeBlockChange(const StreamBlock& block) {
  ChangeBlock(block.base(), [&](Block& kept) { kept.copy = std::make_shared<StreamBlock>(block); });
}

void StreamView::BeforeErase(const StreamBlock& block, size_t offset, std::string_view bytes,
                             size_t entries) {
  ChangeBlock(block.base(), [&](Block& kept) {
    std::string erasure;
    AppendVarint(erasure, offset);
    AppendVarint(erasure, entries);
    AppendString(erasure, bytes);
    kept.erasures.insert(0, erasure);
    kept.erasures.shrink_to_fit();
  });
}

template <typename Key, typename Name, typename Encode>
void StreamView::Keep(Records<Key>& records, const Name& key, const Encode& encode) {
  if (records.unread == 0 || (records.cursor && key <= *records.cursor)) return;
  const auto next = records.kept.lower_bound(key);
  if (next != records.kept.end() && next->first == key) return;
  std::string& record = records.kept.emplace_hint(next, key, std::string())->second;
  encode(record);
  preserved_bytes_ += kKeptRecordBytes + record.size();
}

// The caller has kept the stream's next record, so the first kept record is the next to read.
template <typename Key>
std::string StreamView::TakeFirst(Records<Key>& records) {
  assert(!records.kept.empty());
  auto first = records.kept.extract(records.kept.begin());
  records.cursor = std::move(first.key());
  preserved_bytes_ -= kKeptRecordBytes + first.mapped().size();
  if (first.mapped().empty()) {
    CountSkipped();
  } else {
    --records.unread;
  }
  return std::move(first.mapped());
}

const StreamGroup* StreamView::FindLiveGroup(std::string_view name) const {
  const auto found = stream_.groups().find(name);
  return found != stream_.groups().end() ? &found->second : nullptr;
}

StreamView::Group* StreamView::KeepGroup(std::string_view name) {
  Keep(group_heads_, name, [&](std::string& record) {
    const StreamGroup* live = FindLiveGroup(name);
    if (live == nullptr) return;
    EncodeGroupHead(*live, record);
    Group& group = groups_[std::string(name)];
    group.consumers.unread = live->consumers().size();
    group.pending.unread = live->pending().size();
    if (group.pending.unread > 0)
      group.last_pending = pending_by_id_ ? live->pending().back().id : live->last_rank();
  });
  const auto found = groups_.find(name);
  return found != groups_.end() ? &found->second : nullptr;
}

void StreamView::BeforeConsumer(const StreamGroup& group, std::string_view name) {
  Group* kept = KeepGroup(group.name());
  if (kept == nullptr) return;
  Keep(kept->consumers, name, [&](std::string& record) {
    const auto live = group.consumers().find(name);
    if (live != group.consumers().end()) EncodeConsumer(*live, record);
  });
}

void StreamView::BeforePending(const StreamGroup& group, const PendingEntry& entry, bool exists) {
  Group* kept = KeepGroup(group.name());
  const StreamId key = pending_by_id_ ? entry.id : entry.rank();
  if (kept == nullptr || key > kept->last_pending) return;
  Keep(kept->pending, key, [&](std::string& record) {
    if (!exists) return;
    record.reserve(kPendingHeadBytes + entry.consumer->first.size());
    EncodePendingHead(entry, record);
    record.append(entry.consumer->first);
  });
}

void StreamView::BeforeProducer(std::string_view name) {
  Keep(producers_, name,
       [&](std::string& record) { EncodeProducer(*stream_.producers(), name, record); });
}

bool StreamView::Step() {
  switch (part_) {
    case Part::kBlocks:
      StepInBlocks();
      break;
    case Part::kGroups:
      StepInGroups();
      break;
    case Part::kConsumers:
      StepInConsumers();
      break;
    case Part::kPending:
      StepInPending();
      break;
    case Part::kProducers:
      StepInProducers();
  }
  return part_ == Part::kProducers && producers_.unread == 0;
}

void StreamView::StepInBlocks() {
  if (unread_blocks_ == 0) {
    AppendVarint(queued(), group_heads_.unread);
    part_ = Part::kGroups;
    return;
  }
  const std::span<const StreamBlock> live = stream_.blocks();
  const auto next = std::ranges::lower_bound(live, first_base_, {}, &StreamBlock::base);
  if (next != live.end()) ChangeBlock(next->base(), [](const Block&) {});
  assert(!blocks_.empty());
  const auto& [base, kept] = *blocks_.begin();
  first_base_ = base;
  if (kept.is_new) {
    CountSkipped();
  } else {
    const StreamBlock* block = kept.copy ? kept.copy.get() : &*next;
    std::optional<StreamBlock> restored;
    if (!kept.erasures.empty()) block = &restored.emplace(*block);
    for (std::string_view rest = kept.erasures; !rest.empty();) {
      const uint64_t offset = *TakeVarint(rest);
      const uint64_t entries = *TakeVarint(rest);
      restored->Reinsert(offset, *TakeString(rest), entries);
    }
    block->Encode([this](std::string_view bytes) { Put(bytes); });
    if (!EndRecord()) return;
    --unread_blocks_;
  }
  first_base_ = base.Next().value_or(base);
  preserved_bytes_ -= kept.memory_bytes();
  blocks_.erase(blocks_.begin());
}

void StreamView::StepInGroups() {
  if (group_heads_.unread == 0) {
    queued() = producers_head_;
    part_ = Part::kProducers;
    return;
  }
  if (const auto* next = NextNamed(stream_.groups(), group_heads_.cursor)) KeepGroup(next->first);
  queued() = TakeFirst(group_heads_);
  if (!queued().empty()) part_ = Part::kConsumers;
}

void StreamView::StepInConsumers() {
  auto& [name, group] = *groups_.begin();
  if (group.consumers.unread == 0) {
    AppendVarint(queued(), group.pending.unread);
    part_ = Part::kPending;
    return;
  }
  if (const StreamGroup* live = FindLiveGroup(name)) {
    if (const auto* next = NextNamed(live->consumers(), group.consumers.cursor))
      BeforeConsumer(*live, next->first);
  }
  queued() = TakeFirst(group.consumers);
  if (!queued().empty()) consumer_names_.push_back(*group.consumers.cursor);
}

void StreamView::StepInPending() {
  Group& group = groups_.begin()->second;
  if (group.pending.unread == 0) {
    preserved_bytes_ -= group.consumers.kept.size() * kKeptRecordBytes;
    groups_.erase(groups_.begin());
    consumer_names_.clear();
    part_ = Part::kGroups;
    return;
  }
  if (const StreamGroup* live = FindLiveGroup(groups_.begin()->first)) {
    const StreamId from = group.pending.cursor ? *group.pending.cursor->Next() : kStreamIdMin;
    const auto keep = [&](const PendingEntry& entry) {
      BeforePending(*live, entry, /*exists=*/true);
      return false;
    };
    pending_by_id_ ? live->pending().ForEachFrom(from, keep) : live->ForEachByDelivery(keep, from);
  }
  const std::string record = TakeFirst(group.pending);
  if (record.empty()) return;
  const auto consumer = std::lower_bound(consumer_names_.begin(), consumer_names_.end(),
                                         std::string_view(record).substr(kPendingHeadBytes));
  queued().append(record, 0, kPendingHeadBytes);
  AppendVarint(queued(), static_cast<uint64_t>(consumer - consumer_names_.begin()));
}

void StreamView::StepInProducers() {
  if (const StreamProducers* live = stream_.producers()) {
    if (const auto next = live->NameAfter(producers_.cursor)) BeforeProducer(*next);
  }
  queued() = TakeFirst(producers_);
}

}  // namespace storage
