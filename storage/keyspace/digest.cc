#include "storage/keyspace/digest.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <bit>
#include <cstdio>
#include <cstring>
#include <initializer_list>
#include <string>

#include "storage/keyspace/note.h"
#include "storage/types/collections.h"
#include "storage/types/family_value.h"
#include "storage/types/field_deadlines.h"
#include "storage/types/stream.h"
#include "storage/types/varint.h"

namespace storage {
namespace {

struct Words {
  uint64_t low = 0;
  uint64_t high = 0;
};

Words Of(const void* bytes, size_t size, uint64_t seed = 0) {
  const XXH128_hash_t hash = XXH3_128bits_withSeed(bytes, size, seed);
  return {.low = hash.low64, .high = hash.high64};
}

Words Of(std::string_view bytes, uint64_t seed = 0) { return Of(bytes.data(), bytes.size(), seed); }

// Hashes an ordered pair. Both parts have a fixed size, so the input is unambiguous.
Words Join(const Words& first, const Words& second) {
  const uint64_t both[] = {first.low, first.high, second.low, second.high};
  return Of(both, sizeof both);
}

void AddTo(Words& sum, const Words& added) {
  sum.low += added.low;
  sum.high += added.high + (sum.low < added.low ? 1 : 0);
}

void AppendIntegers(std::string& out, std::initializer_list<uint64_t> integers) {
  for (const uint64_t integer : integers) {
    out.append(reinterpret_cast<const char*>(&integer), sizeof integer);
  }
}

// Leaves out when consumers were last seen: only deliveries are the same on all replicas.
Words HashGroup(std::string_view name, const StreamGroup& group) {
  std::string text;
  AppendString(text, name);
  AppendIntegers(text, {group.last_id().ms, group.last_id().seq,
                        static_cast<uint64_t>(group.entries_read()), group.consumers().size()});
  for (const NamedConsumer& consumer : group.consumers()) AppendString(text, consumer.first);
  Words value = Of(text);
  group.pending().ForEachFrom(kStreamIdMin, [&](const PendingEntry& entry) {
    text.clear();
    AppendIntegers(text, {entry.id.ms, entry.id.seq, static_cast<uint64_t>(entry.delivered_ms),
                          entry.deliveries});
    text.append(entry.consumer->first);
    value = Join(value, Of(text));
    return true;
  });
  return value;
}

// Hashes entry by entry, because replicas may have different block boundaries.
Words HashStream(const Stream& stream) {
  Words value;
  std::string text;
  stream.ForEach([&](const StreamEntry& entry) {
    text.clear();
    AppendIntegers(text, {entry.id.ms, entry.id.seq});
    entry.ForEach([&text](std::string_view field, std::string_view field_value) {
      AppendString(text, field);
      AppendString(text, field_value);
    });
    value = Join(value, Of(text));
    return true;
  });
  text.clear();
  AppendIntegers(text, {stream.last_id().ms, stream.last_id().seq, stream.max_deleted_id().ms,
                        stream.max_deleted_id().seq, stream.entries_added()});
  value = Join(value, Of(text));
  for (const auto& [name, group] : stream.groups()) value = Join(value, HashGroup(name, group));
  // Replicas forget messages by their own clocks, so only the limits are the same on all.
  const StreamProducers* producers = stream.producers();
  if (producers == nullptr || producers->limits() == StreamProducers::Limits()) return value;
  text.clear();
  AppendIntegers(text, {producers->limits().duration_s, producers->limits().messages});
  value = Join(value, Of(text));
  return value;
}

Words HashValue(const Item& item) {
  Words value;
  switch (item.type()) {
    case Type::kString:
      return Of(item.string());
    case Type::kList:
      item.list().ForRange(0, item.value_size() - 1,
                           [&](std::string_view element) { value = Join(value, Of(element)); });
      return value;
    case Type::kSet:
      item.set().ForEach([&](std::string_view member) { AddTo(value, Of(member)); });
      return value;
    case Type::kSortedSet:
      item.sorted_set().ForRange(
          0, item.value_size() - 1, /*reverse=*/false, [&](std::string_view member, double score) {
            // Normalize -0, which only the unpacked encoding preserves.
            value = Join(value, Of(member, std::bit_cast<uint64_t>(score + 0.0)));
            return true;
          });
      return value;
    case Type::kHash:
      item.hash().ForEach([&](std::string_view field, std::string_view field_value) {
        AddTo(value, Join(Of(field), Of(field_value)));
      });
      if (const FieldDeadlines* deadlines = item.hash().deadlines()) {
        deadlines->ForEach([&](std::string_view field, int64_t at_ms) {
          AddTo(value, Of(field, static_cast<uint64_t>(at_ms)));
        });
      }
      return value;
    case Type::kStream:
      return HashStream(item.stream());
    case Type::kFamily:
      value = Of(item.family().type().name);
      item.family().Digest([&](std::string_view piece) { value = Join(value, Of(piece)); });
      return value;
  }
  return value;
}

}  // namespace

void KeyspaceDigest::Add(const KeyspaceDigest& other) {
  Words sum{.low = low, .high = high};
  AddTo(sum, {.low = other.low, .high = other.high});
  low = sum.low;
  high = sum.high;
  keys += other.keys;
}

std::string KeyspaceDigest::ToHex() const {
  char digits[33];
  std::snprintf(digits, sizeof digits, "%016llx%016llx", static_cast<unsigned long long>(high),
                static_cast<unsigned long long>(low));
  return digits;
}

KeyspaceDigest Digest(int database, const Item& item) {
  const Words key = Of(item.key());
  const Words value =
      item.has_note() ? Join(HashValue(item), Of(item.note().Encode())) : HashValue(item);
  const uint64_t whole[] = {static_cast<uint64_t>(StoredNumberOf(database)),
                            static_cast<uint64_t>(item.type()),
                            static_cast<uint64_t>(item.expire_at_ms()),
                            item.value_size(),
                            key.low,
                            key.high,
                            value.low,
                            value.high};
  const Words words = Of(whole, sizeof whole);
  return {.low = words.low, .high = words.high, .keys = 1};
}

KeyspaceDigest Digest(const Keyspace& keyspace) {
  return Digest(keyspace, [](std::string_view) { return true; });
}

KeyspaceDigest Digest(const Keyspace& keyspace,
                      base::FunctionRef<bool(std::string_view key)> is_counted) {
  KeyspaceDigest digest;
  const auto add = [&](int database) {
    keyspace.database(database).Scan(0, SIZE_MAX, [&](const Item& item) {
      if (is_counted(item.key())) digest.Add(Digest(database, item));
    });
  };
  for (const int database : keyspace.databases_in_use()) add(database);
  add(kLedgerDatabase);
  return digest;
}

}  // namespace storage
