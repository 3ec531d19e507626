// Streams as checkpoints hold them, little-endian. ValueParser reads them.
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
// stored. It becomes the seen time.
#include "storage/types/stream_codec.h"

#include <map>

#include "storage/types/varint.h"

namespace storage {
namespace {

template <typename... Integers>
void AppendFixed(std::string& out, Integers... values) {
  (out.append(reinterpret_cast<const char*>(&values), sizeof values), ...);
}

void EncodeGroup(const StreamGroup& group, std::string& out) {
  EncodeGroupHead(group, out);
  std::map<const NamedConsumer*, uint64_t> numbers;
  for (const NamedConsumer& consumer : group.consumers()) {
    numbers.emplace(&consumer, numbers.size());
    EncodeConsumer(consumer, out);
  }
  AppendVarint(out, group.pending().size());
  group.ForEachByDelivery([&](const PendingEntry& entry) {
    EncodePendingHead(entry, out);
    AppendVarint(out, numbers.at(entry.consumer));
    return true;
  });
}

}  // namespace

void EncodeStreamHead(const Stream& stream, std::string& out) {
  AppendFixed(out, stream.last_id(), stream.max_deleted_id(), stream.entries_added());
  AppendVarint(out, stream.blocks().size());
}

void EncodeGroupHead(const StreamGroup& group, std::string& out) {
  AppendString(out, group.name());
  AppendFixed(out, group.last_id(), group.entries_read());
  AppendVarint(out, group.consumers().size());
}

void EncodeConsumer(const NamedConsumer& consumer, std::string& out) {
  AppendString(out, consumer.first);
  AppendFixed(out, consumer.second.times().seen_ms);
}

void EncodePendingHead(const PendingEntry& entry, std::string& out) {
  AppendFixed(out, entry.id, entry.delivered_ms, entry.deliveries);
}

void EncodeProducersHead(const StreamProducers& producers, std::string& out) {
  AppendFixed(out, producers.limits().duration_s, producers.limits().messages,
              producers.totals().added, producers.totals().duplicates);
  AppendVarint(out, producers.Count(/*now_ms=*/0).producers);
}

void EncodeProducer(const StreamProducers& producers, std::string_view name, std::string& out) {
  producers.ForOne(
      name,
      [&out](std::string_view producer, size_t messages) {
        AppendString(out, producer);
        AppendVarint(out, messages);
      },
      [&out](std::string_view message, StreamId id) {
        AppendString(out, message);
        AppendFixed(out, id);
      });
}

uint64_t Stream::EncodePart(uint64_t cursor, std::string& out) const {
  if (cursor == 0) EncodeStreamHead(*this, out);
  if (cursor < blocks().size()) {
    blocks()[cursor].Encode([&out](std::string_view bytes) { out.append(bytes); });
    return cursor + 1;
  }
  AppendVarint(out, groups_.size());
  for (const auto& [name, group] : groups_) EncodeGroup(group, out);
  if (!producers_) return 0;
  EncodeProducersHead(*producers_, out);
  for (auto name = producers_->NameAfter(std::nullopt); name; name = producers_->NameAfter(name))
    EncodeProducer(*producers_, *name, out);
  return 0;
}

}  // namespace storage
