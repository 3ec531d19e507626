// Random changes that use every function that changes a stream.
#pragma once

#include <string>
#include <vector>

#include "storage/types/stream.h"
#include "tests/unit/storage/collection_test.h"

namespace storage {

inline void Append(Stream& stream, StreamId id, const std::vector<std::string>& texts,
                   const StreamLimits& limits = {}) {
  const std::vector<std::string_view> pairs(texts.begin(), texts.end());
  stream.Append(id, pairs, limits);
}

inline StreamId AnyId(const Stream& stream, Chance& chance) {
  return {stream.last_id().ms - chance.Below(std::min<uint64_t>(stream.last_id().ms, 150) + 1), 0};
}

inline void ChangeEntries(Stream& stream, Chance& chance, const StreamLimits& limits) {
  switch (chance.Below(40)) {
    case 0:
      stream.TrimTo(
          {.length_max = chance.Below(stream.size() * 4 + 1), .whole_blocks = chance.OneIn(2)});
      return;
    case 1:
      stream.TrimTo({.length_max = stream.size() - std::min<size_t>(stream.size(), 2)});
      return;
    case 2:
      if (stream.Contains(stream.last_id()) || stream.last_id().ms == 0) return;
      return stream.set_last_id({stream.last_id().ms - 1, 0});
    case 3:
      stream.set_max_deleted_id(AnyId(stream, chance));
      return stream.set_entries_added(chance.Below(1000));
    default:
      if (chance.OneIn(3)) return static_cast<void>(stream.Erase(AnyId(stream, chance)));
      Append(stream, {stream.last_id().ms + 1, 0},
             {chance.OneIn(9) ? "g" : "f", chance.Element(99)}, limits);
  }
}

inline void ChangeGroup(Stream& stream, Chance& chance) {
  const std::string name = "group" + std::to_string(chance.Below(2));
  if (chance.OneIn(200)) return static_cast<void>(stream.DeleteGroup(name));
  stream.AddGroup(name);
  StreamGroup& group = *stream.FindGroup(name);
  NamedConsumer& consumer = group.FindOrAddConsumer(std::string(chance.Below(3), 'c'));
  const auto number = static_cast<int64_t>(chance.Below(5));
  if (chance.OneIn(50)) return group.DeleteConsumer(consumer);
  switch (chance.Below(7)) {
    case 0:
      return group.SetProgress(AnyId(stream, chance), number);
    case 1:
      return group.SetTimes(consumer, {number, number - 1});
    case 2:
      return group.Release(AnyId(stream, chance), chance.Below(3));
    case 3:
      return static_cast<void>(group.Acknowledge(AnyId(stream, chance)));
    default:
      return group.SetPending({AnyId(stream, chance), number, chance.Below(3), &consumer});
  }
}

inline void ChangeProducers(Stream& stream, Chance& chance) {
  StreamProducers& producers = stream.TrackProducers();
  if (chance.OneIn(50)) return producers.SetLimits({1, 1 + chance.Below(8)});
  if (chance.OneIn(9)) return producers.SetTotals({chance.Below(9), chance.Below(9)});
  const StreamId id = AnyId(stream, chance);
  if (chance.OneIn(9)) return producers.RemoveExpired(static_cast<int64_t>(id.ms) + 1000);
  producers.Add({std::to_string(chance.Below(3)), std::to_string(chance.Below(12))}, id);
}

}  // namespace storage
