#include "storage/types/stream_group.h"

#include <algorithm>
#include <vector>

#include "storage/types/stream.h"
#include "storage/types/stream_view.h"

namespace storage {

StreamId PendingEntry::rank() const {
  return {released() ? 0 : static_cast<uint64_t>(std::max<int64_t>(delivered_ms, 0)) + 1, turn};
}

template <typename Undo>
void StreamGroup::AddUndo(Journal<Stream>& journal, Undo undo) {
  journal.Add(
      [name = journal.Copy(name_), undo](Stream& stream) { undo(*stream.FindGroup(name)); });
}

void StreamGroup::SetProgress(StreamId last_id, int64_t entries_read) {
  stream_.views().Notify(&StreamView::BeforeGroup, name_);
  if (Journal<Stream>* journal = stream_.journal()) {
    AddUndo(*journal, [id = last_id_, read = entries_read_](StreamGroup& group) {
      group.SetProgress(id, read);
    });
  }
  last_id_ = last_id;
  entries_read_ = entries_read;
}

NamedConsumer* StreamGroup::FindConsumer(std::string_view name) {
  const auto position = consumers_.find(name);
  return position != consumers_.end() ? &*position : nullptr;
}

NamedConsumer& StreamGroup::FindOrAddConsumer(std::string_view name) {
  if (NamedConsumer* known = FindConsumer(name)) return *known;
  stream_.views().Notify(&StreamView::BeforeConsumer, *this, name);
  if (Journal<Stream>* journal = stream_.journal()) {
    AddUndo(*journal, [added = journal->Copy(name)](StreamGroup& group) {
      group.DeleteConsumer(*group.FindConsumer(added));
    });
  }
  stream_.name_bytes_ += Stream::BytesOfName(name);
  return *consumers_.try_emplace(std::pmr::string(name, consumers_.get_allocator())).first;
}

void StreamGroup::JournalConsumer(const NamedConsumer& consumer) {
  stream_.views().Notify(&StreamView::BeforeConsumer, *this, consumer.first);
  Journal<Stream>* journal = stream_.journal();
  if (journal == nullptr) return;
  AddUndo(*journal,
          [name = journal->Copy(consumer.first), times = consumer.second.times_](
              StreamGroup& group) { group.SetTimes(group.FindOrAddConsumer(name), times); });
}

void StreamGroup::SetTimes(NamedConsumer& consumer, const ConsumerTimes& times) {
  JournalConsumer(consumer);
  consumer.second.times_ = times;
}

void StreamGroup::DeleteConsumer(NamedConsumer& consumer) {
  std::vector<StreamId> ids;
  consumer.second.pending.ForEachFrom(kStreamIdMin, [&ids](const PendingId& pending) {
    ids.push_back(pending.id);
    return true;
  });
  if (consumer.first == kNoOwner) {
    for (const PendingEntry& entry : Released()) ids.push_back(entry.id);
  }
  for (const StreamId id : ids) Acknowledge(id);
  JournalConsumer(consumer);
  stream_.name_bytes_ -= Stream::BytesOfName(consumer.first);
  consumers_.erase(consumers_.find(consumer.first));
}

void StreamGroup::SetPending(const PendingEntry& entry) {
  PendingEntry newest = entry;
  newest.turn = turns_ + 1;
  Put(newest);
}

void StreamGroup::Release(StreamId id, uint64_t deliveries) {
  SetPending({.id = id, .deliveries = deliveries, .consumer = &FindOrAddConsumer(kNoOwner)});
}

void StreamGroup::Put(const PendingEntry& entry) {
  turns_ = std::max(turns_, entry.turn);  // A journal may be refilling a group that was deleted.
  PendingEntry* known = pending_.Find(entry.id);
  JournalPending(entry.id, known);
  stream_.views().Notify(&StreamView::BeforePending, *this, entry, /*exists=*/false);
  if (known != nullptr) {
    RemoveFromIndexes(*known);
    *known = entry;
  } else {
    pending_.Insert(entry);
  }
  by_delivery_.Insert({.id = entry.rank(), .entry = entry.id});
  if (entry.released()) {
    ++released_count_;
  } else {
    entry.consumer->second.pending.Insert({entry.id});
  }
}

bool StreamGroup::Acknowledge(StreamId id) {
  const PendingEntry* known = pending_.Find(id);
  if (known == nullptr) return false;
  JournalPending(id, known);
  RemoveFromIndexes(*known);
  return pending_.Erase(id);
}

void StreamGroup::RemoveFromIndexes(const PendingEntry& entry) {
  by_delivery_.Erase(entry.rank());
  if (entry.released()) {
    --released_count_;
  } else {
    entry.consumer->second.pending.Erase(entry.id);
  }
}

void StreamGroup::JournalPending(StreamId id, const PendingEntry* before) {
  if (before != nullptr)
    stream_.views().Notify(&StreamView::BeforePending, *this, *before, /*exists=*/true);
  Journal<Stream>* journal = stream_.journal();
  if (journal == nullptr) return;
  if (before == nullptr)
    return AddUndo(*journal, [id](StreamGroup& group) { group.Acknowledge(id); });
  AddUndo(*journal,
          [entry = *before, owner = journal->Copy(before->consumer->first)](StreamGroup& group) {
            PendingEntry restored = entry;
            restored.consumer = group.FindConsumer(owner);
            group.Put(restored);
          });
}

void StreamGroup::ForEachByDelivery(base::FunctionRef<bool(const PendingEntry&)> visit,
                                    StreamId first_rank) const {
  by_delivery_.ForEachFrom(first_rank,
                           [&](const Ranked& ranked) { return visit(*FindPending(ranked.entry)); });
}

size_t StreamGroup::Defragment(size_t count, Mover& mover) {
  constexpr size_t kRepointedMax = 32;
  pending_.Defragment(mover);
  by_delivery_.Defragment(mover);
  size_t offered = 0;
  for (auto at = consumers_.begin(); at != consumers_.end() && offered < count; ++at, ++offered) {
    at->second.pending.Defragment(mover);
    // Released entries point to their consumer without being in its share.
    if (at->first == kNoOwner || at->second.pending.size() > kRepointedMax) continue;
    const NamedConsumer* before = &*at;
    at = mover.Named(consumers_, at);
    if (&*at == before) continue;
    at->second.pending.ForEachFrom(kStreamIdMin, [&](const PendingId& pending) {
      pending_.Find(pending.id)->consumer = &*at;
      return true;
    });
  }
  return offered;
}

std::vector<PendingEntry> StreamGroup::Released() const {
  std::vector<PendingEntry> released;
  ForEachByDelivery([&released](const PendingEntry& entry) {
    if (entry.released()) released.push_back(entry);
    return entry.released();
  });
  return released;
}

void StreamGroup::Clear() {
  while (!consumers_.empty()) DeleteConsumer(*consumers_.begin());
  SetProgress(kStreamIdMin, kUnknown);
}

}  // namespace storage
