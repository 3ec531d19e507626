#include "storage/types/stream_producers.h"

#include <cassert>

#include "storage/types/stream.h"
#include "storage/types/stream_view.h"

namespace storage {
namespace {

StreamMessage CopyOf(const StreamMessage& message, Journal<Stream>& journal) {
  return {journal.Copy(message.producer), journal.Copy(message.name)};
}

}  // namespace

void StreamProducers::SetLimits(const Limits& limits) {
  assert(limits.valid());
  if (limits == limits_) return;
  Clear();
  if (Journal<Stream>* journal = stream_.journal()) {
    journal->Add([before = limits_](Stream& stream) { stream.TrackProducers().limits_ = before; });
  }
  limits_ = limits;
}

void StreamProducers::SetTotals(const Totals& totals) {
  if (Journal<Stream>* journal = stream_.journal()) {
    journal->Add([before = totals_](Stream& stream) { stream.TrackProducers().totals_ = before; });
  }
  totals_ = totals;
}

bool StreamProducers::HasExpired(uint64_t added_ms, int64_t now_ms) const {
  const int64_t until_ms = now_ms - static_cast<int64_t>(limits_.duration_s) * 1000;
  return until_ms >= 0 && added_ms <= static_cast<uint64_t>(until_ms);
}

std::optional<StreamId> StreamProducers::Find(const StreamMessage& message, int64_t now_ms) const {
  const auto producer = producers_.find(message.producer);
  if (producer == producers_.end()) return std::nullopt;
  const auto record = producer->second.records.find(message.name);
  if (record == producer->second.records.end()) return std::nullopt;
  if (HasExpired(record->second.id.ms, now_ms)) return std::nullopt;
  return record->second.id;
}

StreamProducers::Tracked StreamProducers::Count(int64_t now_ms) const {
  Tracked tracked{.producers = producers_.size(), .messages = size_};
  for (const auto& [oldest_ms, name] : oldest_) {
    if (!HasExpired(oldest_ms, now_ms)) break;
    const Producer& producer = producers_.find(name)->second;
    size_t expired = 0;
    for (const auto& [arrival, record] : producer.by_arrival) {
      if (!HasExpired(record->second.id.ms, now_ms)) break;
      ++expired;
    }
    tracked.messages -= expired;
    if (expired == producer.records.size()) --tracked.producers;
  }
  return tracked;
}

void StreamProducers::Add(const StreamMessage& message, StreamId id) {
  if (Find(message, /*now_ms=*/0)) Erase(message);
  Insert(message, {.id = id, .arrival = ++arrivals_});
  if (producers_.find(message.producer)->second.records.size() > limits_.messages) {
    EraseOldestOf(message.producer);
  }
}

void StreamProducers::RemoveExpired(int64_t now_ms) {
  while (size_ > 0 && HasExpired(oldest_.begin()->first, now_ms)) {
    EraseOldestOf(oldest_.begin()->second);
  }
}

void StreamProducers::Clear() {
  while (size_ > 0) EraseOldestOf(producers_.begin()->first);
}

void StreamProducers::ForEach(
    base::FunctionRef<void(std::string_view, size_t)> visit_producer,
    base::FunctionRef<void(std::string_view, StreamId)> visit_message) const {
  for (const auto& [name, producer] : producers_) ForOne(name, visit_producer, visit_message);
}

void StreamProducers::ForOne(
    std::string_view name, base::FunctionRef<void(std::string_view, size_t)> visit_producer,
    base::FunctionRef<void(std::string_view, StreamId)> visit_message) const {
  const auto found = producers_.find(name);
  if (found == producers_.end()) return;
  visit_producer(name, found->second.records.size());
  for (const auto& [arrival, record] : found->second.by_arrival)
    visit_message(record->first, record->second.id);
}

std::optional<std::string_view> StreamProducers::NameAfter(
    std::optional<std::string_view> name) const {
  const auto next = name ? producers_.upper_bound(*name) : producers_.begin();
  if (next == producers_.end()) return std::nullopt;
  return next->first;
}

void StreamProducers::Insert(const StreamMessage& message, const Record& record) {
  stream_.views().Notify(&StreamView::BeforeProducer, message.producer);
  if (Journal<Stream>* journal = stream_.journal()) {
    journal->Add([added = CopyOf(message, *journal)](Stream& stream) {
      stream.TrackProducers().Erase(added);
    });
  }
  const auto memory = producers_.get_allocator();
  const auto [named, is_new] = producers_.try_emplace(std::pmr::string(message.producer, memory));
  Producer& producer = named->second;
  if (!is_new) oldest_.erase({producer.oldest().second.id.ms, named->first});
  const auto added = producer.records.try_emplace(std::pmr::string(message.name, memory), record);
  producer.by_arrival.emplace(record.arrival, &*added.first);
  oldest_.emplace(producer.oldest().second.id.ms, named->first);
  ++size_;
}

// `message` may view the names that are erased.
void StreamProducers::Erase(const StreamMessage& message) {
  stream_.views().Notify(&StreamView::BeforeProducer, message.producer);
  const auto named = producers_.find(message.producer);
  Producer& producer = named->second;
  const auto record = producer.records.find(message.name);
  if (Journal<Stream>* journal = stream_.journal()) {
    journal->Add([erased = CopyOf(message, *journal), before = record->second](Stream& stream) {
      stream.TrackProducers().Insert(erased, before);
    });
  }
  oldest_.erase({producer.oldest().second.id.ms, named->first});
  producer.by_arrival.erase(record->second.arrival);
  producer.records.erase(record);
  --size_;
  if (producer.records.empty()) {
    producers_.erase(named);
  } else {
    oldest_.emplace(producer.oldest().second.id.ms, named->first);
  }
}

void StreamProducers::EraseOldestOf(std::string_view producer) {
  Erase({producer, producers_.find(producer)->second.oldest().first});
}

}  // namespace storage
