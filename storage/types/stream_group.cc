#include "storage/types/stream_group.h"

namespace storage {

NamedConsumer* StreamGroup::FindConsumer(std::string_view name) {
  const auto position = consumers_.find(name);
  return position != consumers_.end() ? &*position : nullptr;
}

NamedConsumer& StreamGroup::FindOrAddConsumer(std::string_view name) {
  if (NamedConsumer* known = FindConsumer(name)) return *known;
  return *consumers_.try_emplace(std::pmr::string(name, consumers_.get_allocator())).first;
}

void StreamGroup::DeleteConsumer(NamedConsumer& consumer) {
  consumer.second.pending.ForEachFrom(kStreamIdMin, [this](const PendingId& pending) {
    pending_.Erase(pending.id);
    return true;
  });
  consumers_.erase(consumers_.find(consumer.first));
}

void StreamGroup::SetPending(const PendingEntry& entry) {
  if (PendingEntry* known = pending_.Find(entry.id)) {
    const PendingEntry before = *known;
    *known = entry;
    if (before.consumer == entry.consumer) return;
    before.consumer->second.pending.Erase(entry.id);
  } else {
    pending_.Insert(entry);
  }
  entry.consumer->second.pending.Insert({entry.id});
}

bool StreamGroup::Acknowledge(StreamId id) {
  const PendingEntry* known = pending_.Find(id);
  if (known == nullptr) return false;
  known->consumer->second.pending.Erase(id);
  return pending_.Erase(id);
}

}  // namespace storage
