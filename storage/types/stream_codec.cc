// Streams as checkpoints hold them, little-endian. Decoding trusts nothing.
//
//   last id ms, seq | greatest deleted id ms, seq | entries added u64
//   blocks varint, then each as StreamBlock writes it
//   groups varint, then of each:
//     name | last id ms, seq | entries read i64
//     consumers varint, then of each: name | seen i64
//     pending varint, then of each: id ms, seq | delivered i64 | deliveries u64 | consumer varint
//   only if the stream tracks producers:
//     duration | messages at most | messages added | duplicates u64
//     producers varint, then of each: name | messages varint, then of each: name | id ms, seq
//   (names: size varint, then the bytes)
//
// Pending entries and messages are in the order of their arrival. A consumer's active time is not
// stored, because version 0.1.0 could then read no stream with a consumer. It becomes the seen
// time.
#include <cstring>
#include <map>
#include <utility>

#include "storage/types/stream.h"
#include "storage/types/varint.h"

namespace storage {
namespace {

template <typename... Integers>
void AppendFixed(std::string& out, Integers... values) {
  (out.append(reinterpret_cast<const char*>(&values), sizeof values), ...);
}

template <typename... Integers>
bool TakeFixed(std::string_view& bytes, Integers&... values) {
  if (bytes.size() < (sizeof values + ...)) return false;
  ((std::memcpy(&values, bytes.data(), sizeof values), bytes.remove_prefix(sizeof values)), ...);
  return true;
}

void EncodeGroup(const StreamGroup& group, std::string& out) {
  AppendFixed(out, group.last_id().ms, group.last_id().seq, group.entries_read());
  std::map<const NamedConsumer*, uint64_t> numbers;
  AppendVarint(out, group.consumers().size());
  for (const NamedConsumer& consumer : group.consumers()) {
    numbers.emplace(&consumer, numbers.size());
    AppendString(out, consumer.first);
    AppendFixed(out, consumer.second.times().seen_ms);
  }
  AppendVarint(out, group.pending().size());
  group.ForEachByDelivery([&](const PendingEntry& entry) {
    AppendFixed(out, entry.id.ms, entry.id.seq, entry.delivered_ms, entry.deliveries);
    AppendVarint(out, numbers.at(entry.consumer));
    return true;
  });
}

bool DecodeGroup(std::string_view& bytes, StreamGroup& group) {
  StreamId last;
  int64_t read = 0;
  if (!TakeFixed(bytes, last.ms, last.seq, read)) return false;
  group.SetProgress(last, read);
  const std::optional<uint64_t> consumers = TakeVarint(bytes);
  if (!consumers || *consumers > bytes.size()) return false;
  std::vector<NamedConsumer*> numbers;
  for (uint64_t i = 0; i < *consumers; ++i) {
    const std::optional<std::string_view> name = TakeString(bytes);
    if (!name || group.FindConsumer(*name) != nullptr) return false;
    numbers.push_back(&group.FindOrAddConsumer(*name));
    int64_t seen_ms = 0;
    if (!TakeFixed(bytes, seen_ms)) return false;
    group.SetTimes(*numbers.back(), {.seen_ms = seen_ms, .active_ms = seen_ms});
  }
  const std::optional<uint64_t> pending = TakeVarint(bytes);
  if (!pending) return false;
  for (uint64_t i = 0; i < *pending; ++i) {
    PendingEntry entry;
    if (!TakeFixed(bytes, entry.id.ms, entry.id.seq, entry.delivered_ms, entry.deliveries)) {
      return false;
    }
    const std::optional<uint64_t> consumer = TakeVarint(bytes);
    if (!consumer || *consumer >= numbers.size() || group.FindPending(entry.id) != nullptr) {
      return false;
    }
    entry.consumer = numbers[*consumer];
    group.SetPending(entry);
  }
  return true;
}

void EncodeProducers(const StreamProducers& producers, std::string& out) {
  AppendFixed(out, producers.limits().duration_s, producers.limits().messages,
              producers.totals().added, producers.totals().duplicates);
  AppendVarint(out, producers.Count(/*now_ms=*/0).producers);
  producers.ForEach(
      [&out](std::string_view name, size_t messages) {
        AppendString(out, name);
        AppendVarint(out, messages);
      },
      [&out](std::string_view name, StreamId id) {
        AppendString(out, name);
        AppendFixed(out, id.ms, id.seq);
      });
}

bool DecodeProducer(std::string_view& bytes, StreamProducers& producers) {
  const std::optional<std::string_view> producer = TakeString(bytes);
  const std::optional<uint64_t> messages = producer ? TakeVarint(bytes) : std::nullopt;
  if (!messages) return false;
  for (uint64_t i = 0; i < *messages; ++i) {
    const std::optional<std::string_view> name = TakeString(bytes);
    StreamId id;
    if (!name || !TakeFixed(bytes, id.ms, id.seq)) return false;
    producers.Add({*producer, *name}, id);
  }
  return true;
}

}  // namespace

uint64_t Stream::EncodePart(uint64_t cursor, std::string& out) const {
  const size_t count = blocks_.size() - head_;
  if (cursor == 0) {
    AppendFixed(out, last_id_.ms, last_id_.seq, max_deleted_id_.ms, max_deleted_id_.seq,
                entries_added_);
    AppendVarint(out, count);
  }
  if (cursor < count) {
    blocks_[head_ + cursor].EncodeTo(out);
    return cursor + 1;
  }
  AppendVarint(out, groups_.size());
  for (const auto& [name, group] : groups_) {
    AppendString(out, name);
    EncodeGroup(group, out);
  }
  if (producers_) EncodeProducers(*producers_, out);
  return 0;
}

std::unique_ptr<Stream> Stream::Decode(std::string_view bytes) {
  auto stream = std::make_unique<Stream>();
  return stream->DecodeFrom(bytes) ? std::move(stream) : nullptr;
}

bool Stream::DecodeFrom(std::string_view bytes) {
  return DecodeBlocks(bytes) && DecodeGroups(bytes) && DecodeProducers(bytes) && bytes.empty();
}

bool Stream::DecodeBlocks(std::string_view& bytes) {
  if (!TakeFixed(bytes, last_id_.ms, last_id_.seq, max_deleted_id_.ms, max_deleted_id_.seq,
                 entries_added_)) {
    return false;
  }
  const std::optional<uint64_t> blocks = TakeVarint(bytes);
  if (!blocks || *blocks > bytes.size()) return false;
  for (uint64_t i = 0; i < *blocks; ++i) {
    StreamBlock block(&memory_);
    if (!block.DecodeFrom(bytes) || block.last_id() > last_id_) return false;
    if (!blocks_.empty() && block.base() <= blocks_.back().last_id()) return false;
    size_ += block.size();
    blocks_.push_back(std::move(block));
  }
  return true;
}

bool Stream::DecodeGroups(std::string_view& bytes) {
  const std::optional<uint64_t> groups = TakeVarint(bytes);
  if (!groups) return false;
  for (uint64_t i = 0; i < *groups; ++i) {
    const std::optional<std::string_view> name = TakeString(bytes);
    StreamGroup* group = name ? AddGroup(*name) : nullptr;
    if (group == nullptr || !DecodeGroup(bytes, *group)) return false;
  }
  return true;
}

bool Stream::DecodeProducers(std::string_view& bytes) {
  if (bytes.empty()) return true;
  StreamProducers::Limits limits;
  StreamProducers::Totals totals;
  if (!TakeFixed(bytes, limits.duration_s, limits.messages, totals.added, totals.duplicates)) {
    return false;
  }
  const std::optional<uint64_t> count = TakeVarint(bytes);
  if (!count || !limits.valid()) return false;
  TrackProducers().SetLimits(limits);
  producers_->SetTotals(totals);
  for (uint64_t i = 0; i < *count; ++i) {
    if (!DecodeProducer(bytes, *producers_)) return false;
  }
  return true;
}

}  // namespace storage
