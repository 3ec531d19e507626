#include "storage/rdb/stream.h"

#include <algorithm>
#include <deque>
#include <vector>

#include "storage/rdb/stream_nodes.h"
#include "storage/rdb/writer.h"

namespace storage::rdb {
namespace {

bool HasCounters(ValueType type) { return type != ValueType::kStreamListpacks; }
bool HasActiveTimes(ValueType type) { return type >= ValueType::kStreamListpacks3; }

StreamId TakeKey(Reader& in) {
  const uint64_t ms = __builtin_bswap64(in.Take<uint64_t>());
  return {ms, __builtin_bswap64(in.Take<uint64_t>())};
}

StreamId TakeId(Reader& in) {
  const uint64_t ms = in.TakeLength();
  return {ms, in.TakeLength()};
}

void EncodeGroup(ValueType type, std::string_view name, const StreamGroup& group, std::string& out,
                 Compression compression) {
  AppendString(out, name, compression);
  AppendId(out, group.last_id());
  AppendLength(out, static_cast<uint64_t>(group.entries_read()));
  AppendLength(out, group.pending().size());
  group.pending().ForEachFrom(kStreamIdMin, [&](const PendingEntry& entry) {
    AppendPending(out, entry);
    return true;
  });
  AppendLength(out, group.consumers().size());
  for (const auto& [consumer_name, consumer] : group.consumers()) {
    AppendString(out, consumer_name, compression);
    AppendFixed(out, consumer.times().seen_ms);
    if (HasActiveTimes(type)) AppendFixed(out, consumer.times().active_ms);
    std::vector<PendingEntry> released;
    if (consumer_name == kNoOwner) released = group.Released();
    AppendLength(out, released.size() + consumer.pending.size());
    for (const PendingEntry& entry : released) out += KeyOf(entry.id);
    consumer.pending.ForEachFrom(kStreamIdMin, [&](const PendingId& entry) {
      out += KeyOf(entry.id);
      return true;
    });
  }
}

void EncodeProducers(const StreamProducers& producers, std::string& out, Compression compression) {
  AppendLength(out, producers.limits().duration_s);
  AppendLength(out, producers.limits().messages);
  AppendLength(out, producers.Count(/*now_ms=*/0).producers);
  producers.ForEach(
      [&](std::string_view name, size_t messages) {
        AppendString(out, name, compression);
        AppendLength(out, messages);
      },
      [&](std::string_view name, StreamId id) {
        AppendString(out, name, compression);
        AppendId(out, id);
      });
  AppendLength(out, producers.totals().added);
  AppendLength(out, producers.totals().duplicates);
}

// Reads the group's pending entries in id order, without their consumers.
std::deque<PendingEntry> TakePending(Reader& in) {
  std::deque<PendingEntry> pending;
  const uint64_t count = in.TakeLength();
  for (uint64_t i = 0; i < count && in.Reserve(sizeof(PendingEntry)); ++i) {
    PendingEntry entry{.id = TakeKey(in)};
    entry.delivered_ms = in.Take<int64_t>();
    entry.deliveries = in.TakeLength();
    if (!pending.empty() && entry.id <= pending.back().id) in.Fail();
    pending.push_back(entry);
  }
  return pending;
}

// Each entry belongs to exactly one consumer. Released entries become pending at once, in the order
// of the list. The others follow by id, which decides between deliveries of the same time.
bool GiveTo(NamedConsumer& consumer, StreamId id, std::deque<PendingEntry>& pending,
            StreamGroup& group) {
  const auto entry = std::ranges::lower_bound(pending, id, {}, &PendingEntry::id);
  if (entry == pending.end() || entry->id != id || entry->consumer != nullptr) return false;
  entry->consumer = &consumer;
  if (entry->released()) group.SetPending(*entry);
  return true;
}

bool TakeConsumer(ValueType type, Reader& in, std::deque<PendingEntry>& pending,
                  StreamGroup& group) {
  const std::string name = in.TakeString();
  if (!in.Reserve(name.size()) || group.FindConsumer(name) != nullptr) return false;
  NamedConsumer& consumer = group.FindOrAddConsumer(name);
  const auto seen_ms = in.Take<int64_t>();
  const int64_t active_ms = HasActiveTimes(type) ? in.Take<int64_t>() : seen_ms;
  group.SetTimes(consumer, {.seen_ms = seen_ms, .active_ms = active_ms});
  const uint64_t count = in.TakeLength();
  for (uint64_t i = 0; i < count && in.Reserve(sizeof(PendingEntry)); ++i) {
    if (!GiveTo(consumer, TakeKey(in), pending, group)) return false;
  }
  return in.ok();
}

// Derives the entries read by a group whose last id is `id`, which Redis 5 did not store. The count
// is known only at the two ends. Streams of that version record no deletions.
int64_t EntriesUpTo(const Stream& stream, StreamId id) {
  const auto all = static_cast<int64_t>(stream.entries_added());
  if (all == 0 || id < stream.first_id()) return 0;
  if (id == stream.last_id()) return all;
  return id == stream.first_id() ? 1 : StreamGroup::kUnknown;
}

// Reads the entries that XNACK has released.
bool TakeReleased(Reader& in, std::deque<PendingEntry>& pending, StreamGroup& group) {
  const uint64_t count = in.TakeLength();
  if (count == 0 || !in.ok()) return in.ok();
  NamedConsumer& consumer = group.FindOrAddConsumer(kNoOwner);
  for (uint64_t i = 0; i < count && in.Reserve(sizeof(PendingEntry)); ++i) {
    if (!GiveTo(consumer, TakeKey(in), pending, group)) return false;
  }
  return in.ok();
}

bool TakeGroup(ValueType type, Reader& in, Stream& stream) {
  const std::string name = in.TakeString();
  StreamGroup* group =
      in.Reserve(sizeof(StreamGroup) + name.size()) ? stream.AddGroup(name) : nullptr;
  if (group == nullptr) return false;
  const StreamId last = TakeId(in);
  const int64_t read =
      HasCounters(type) ? static_cast<int64_t>(in.TakeLength()) : EntriesUpTo(stream, last);
  group->SetProgress(last, std::max(read, StreamGroup::kUnknown));
  std::deque<PendingEntry> pending = TakePending(in);
  const uint64_t consumers = in.TakeLength();
  for (uint64_t i = 0; i < consumers && in.ok(); ++i) {
    if (!TakeConsumer(type, in, pending, *group)) return false;
  }
  if (type == ValueType::kStreamListpacks5 && !TakeReleased(in, pending, *group)) {
    return false;
  }
  for (; !pending.empty(); pending.pop_front()) {
    const PendingEntry& entry = pending.front();
    if (entry.consumer == nullptr || !in.Reserve(sizeof entry)) return false;
    if (!entry.released()) group->SetPending(entry);
  }
  return in.ok();
}

bool TakeProducers(Reader& in, Stream& stream) {
  const StreamProducers::Limits limits{.duration_s = in.TakeLength(), .messages = in.TakeLength()};
  if (!limits.valid()) return false;
  StreamProducers& producers = stream.TrackProducers();
  producers.SetLimits(limits);
  const uint64_t count = in.TakeLength();
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    const std::string producer = in.TakeString();
    const uint64_t messages = in.TakeLength();
    for (uint64_t j = 0; j < messages && in.ok(); ++j) {
      const std::string name = in.TakeString();
      if (in.Reserve(producer.size() + name.size())) producers.Add({producer, name}, TakeId(in));
    }
  }
  producers.SetTotals({.added = in.TakeLength(), .duplicates = in.TakeLength()});
  if (producers.blank()) stream.ForgetProducers();  // Redis writes this part for every stream.
  return in.ok();
}

bool TakeNodes(Reader& in, Stream& stream) {
  const uint64_t nodes = in.TakeLength();
  for (uint64_t i = 0; i < nodes && in.ok(); ++i) {
    const std::string key = in.TakeString();
    Reader id(key);
    const StreamId node = TakeKey(id);
    const std::string_view listpack = in.TakeStringView();
    if (!id.ok() || !id.rest().empty() || !ReadStreamNode(listpack, node, stream, in)) return false;
  }
  return in.ok();
}

}  // namespace

std::string KeyOf(StreamId id) {
  std::string key;
  AppendFixed(key, __builtin_bswap64(id.ms));
  AppendFixed(key, __builtin_bswap64(id.seq));
  return key;
}

void AppendId(std::string& out, StreamId id) {
  AppendLength(out, id.ms);
  AppendLength(out, id.seq);
}

void AppendPending(std::string& out, const PendingEntry& entry) {
  out += KeyOf(entry.id);
  AppendFixed(out, entry.delivered_ms);
  AppendLength(out, entry.deliveries);
}

void StreamEntriesWriter::Add(const StreamEntry& entry) {
  if (entries_++ == 0) first_id_ = entry.id;
  node_.Append(entry);
  if (!node_.HasCapacity()) WriteNode();
}

void StreamEntriesWriter::WriteNode() {
  out_.String(KeyOf(node_.id()));
  out_.String(node_.Finish());
  ++nodes_;
}

uint64_t StreamEntriesWriter::Finish(const Counters& counters) {
  if (node_.entries() > 0) WriteNode();
  AppendLength(out_.buffer(), entries_);
  for (const StreamId id : {counters.last_id, first_id_, counters.max_deleted_id})
    AppendId(out_.buffer(), id);
  AppendLength(out_.buffer(), counters.entries_added);
  return nodes_;
}

void EncodeStream(ValueType type, const Stream& stream, std::string& out, Compression compression) {
  const size_t begin = out.size();
  Output output(out, compression);
  StreamEntriesWriter entries(output);
  stream.ForEach([&](const StreamEntry& entry) {
    entries.Add(entry);
    return true;
  });
  std::string nodes;
  AppendLength(nodes,
               entries.Finish({stream.last_id(), stream.max_deleted_id(), stream.entries_added()}));
  out.insert(begin, nodes);
  AppendLength(out, stream.groups().size());
  for (const auto& [name, group] : stream.groups())
    EncodeGroup(type, name, group, out, compression);
  if (type == ValueType::kStreamListpacks4) EncodeProducers(*stream.producers(), out, compression);
}

bool DecodeStream(ValueType type, Reader& in, Stream& stream) {
  if (!TakeNodes(in, stream)) return false;
  // The entries overrule the counters that follow them. Redis has written wrong lengths, and loads
  // and saves them unchecked.
  (void)in.TakeLength();
  stream.set_last_id(std::max(TakeId(in), stream.last_id()));
  stream.set_entries_added(stream.size());
  if (HasCounters(type)) {
    (void)TakeId(in);  // The first id, which the entries imply.
    stream.set_max_deleted_id(TakeId(in));
    stream.set_entries_added(std::max<uint64_t>(in.TakeLength(), stream.size()));
  }
  const uint64_t groups = in.TakeLength();
  for (uint64_t i = 0; i < groups && in.ok(); ++i) {
    if (!TakeGroup(type, in, stream)) return false;
  }
  return type >= ValueType::kStreamListpacks4 ? TakeProducers(in, stream) : in.ok();
}

}  // namespace storage::rdb
