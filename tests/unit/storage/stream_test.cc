#include "storage/types/stream.h"

#include <doctest/doctest.h>

#include <map>
#include <memory_resource>

#include "tests/harness/seed.h"
#include "tests/unit/storage/collection_test.h"
#include "tests/unit/storage/decode_collection.h"
#include "tests/unit/storage/stream_changes.h"

namespace storage {
namespace {

using Texts = std::vector<std::string>;
using Entries = std::map<StreamId, Texts>;

Texts TextsOf(const StreamEntry& entry) {
  Texts texts;
  entry.ForEach([&texts](std::string_view field, std::string_view value) {
    texts.emplace_back(field);
    texts.emplace_back(value);
  });
  CHECK(texts.size() == entry.pairs * 2);
  return texts;
}

Entries EntriesOf(const Stream& stream, StreamId first = kStreamIdMin, StreamId last = kStreamIdMax,
                  bool reverse = false) {
  Entries entries;
  std::optional<StreamId> before;
  stream.ForRange(first, last, reverse, [&](const StreamEntry& entry) {
    if (before) CHECK((reverse ? entry.id < *before : *before < entry.id));
    before = entry.id;
    entries[entry.id] = TextsOf(entry);
    return true;
  });
  return entries;
}

Entries Between(const Entries& model, StreamId first, StreamId last) {
  if (first > last) return {};
  return {model.lower_bound(first), model.upper_bound(last)};
}

// A stream and its model, which get the same changes.
class Pair {
 public:
  Pair(uint64_t seed, const StreamLimits& limits) : chance_(seed), limits_(limits) {}

  void Change(bool shrink) {
    switch (chance_.Below(shrink ? 9 : 5)) {
      case 0:
        return Erase(SomeId());
      case 5:
        return TrimToLength(chance_.Below(model.size() + 2));
      case 6:
        return TrimBefore(SomeId());
      case 7:
        for (int i = 0; i < 20; ++i) Erase(SomeId());
        return;
      case 8:
        return SetLastId();
      default:
        return Add();
    }
  }

  StreamId SomeId() {
    if (model.empty() || chance_.OneIn(10)) return {chance_.Below(last_.ms + 2), chance_.Below(3)};
    auto position = model.lower_bound({chance_.Below(last_.ms + 1), 0});
    return position == model.end() ? model.rbegin()->first : position->first;
  }

  void CheckRange() {
    const StreamId first = SomeId();
    const StreamId last = SomeId();
    const Entries expected = Between(model, first, last);
    CHECK(EntriesOf(stream, first, last) == expected);
    CHECK(EntriesOf(stream, first, last, /*reverse=*/true) == expected);
    CHECK(stream.Count(first, last) == expected.size());
    CHECK(stream.Count(first, last, 3) == std::min<size_t>(expected.size(), 3));
    CHECK(stream.Contains(first) == model.contains(first));
  }

  Stream stream;
  Entries model;

 private:
  void Add() {
    if (chance_.OneIn(2)) {
      last_.ms += 1 + (chance_.OneIn(5) ? chance_.Bits() >> (24 + chance_.Below(40)) : 0);
      last_.seq = chance_.OneIn(4) ? chance_.Bits() : 0;
      if (last_.seq == UINT64_MAX) last_.seq = 0;
    } else {
      last_ = *last_.Next();
    }
    Texts texts;
    const bool usual = !chance_.OneIn(5);
    for (uint64_t i = 0, pairs = usual ? 2 : 1 + chance_.Below(4); i < pairs; ++i) {
      texts.push_back(usual ? "field" + std::to_string(i) : chance_.Element(100));
      texts.push_back(chance_.Element(100'000));
    }
    Append(stream, last_, texts, limits_);
    model[last_] = texts;
  }

  // Like XSETID, forgets the erased ids after the last entry.
  void SetLastId() {
    last_ = model.empty() ? StreamId{chance_.Below(last_.ms + 1), 0} : model.rbegin()->first;
    stream.set_last_id(last_);
  }

  void Erase(StreamId id) { REQUIRE(stream.Erase(id) == (model.erase(id) == 1)); }

  void TrimToLength(size_t length) {
    const size_t excess = model.size() - std::min(model.size(), length);
    REQUIRE(stream.TrimTo({.length_max = length}) == excess);
    model.erase(model.begin(), std::next(model.begin(), static_cast<std::ptrdiff_t>(excess)));
  }

  void TrimBefore(StreamId first) {
    const auto end = model.lower_bound(first);
    REQUIRE(stream.TrimTo({.first = first}) ==
            static_cast<size_t>(std::distance(model.begin(), end)));
    model.erase(model.begin(), end);
  }

  Chance chance_;
  StreamLimits limits_;
  StreamId last_;
};

TEST_CASE("stream: it agrees with a map through every change") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  const StreamLimits settings[] = {
      {}, {.block_bytes = 100}, {.block_bytes = 0, .block_entries = 3}};
  for (const StreamLimits& limits : settings) {
    Pair pair(seed, limits);
    for (int i = 0; i < 6000; ++i) {
      pair.Change(/*shrink=*/i > 3000);
      REQUIRE(pair.stream.size() == pair.model.size());
      if (i % 50 == 0) pair.CheckRange();
      if (i % 100 != 0) continue;
      std::string encoded;
      pair.stream.EncodeTo(encoded);
      const std::shared_ptr<Stream> decoded = DecodedStream(encoded);
      REQUIRE(decoded);
      REQUIRE(EntriesOf(*decoded) == pair.model);
    }
    REQUIRE(EntriesOf(pair.stream) == pair.model);
    CHECK(pair.stream.first_id() ==
          (pair.model.empty() ? kStreamIdMin : pair.model.begin()->first));

    std::string encoded;
    pair.stream.EncodeTo(encoded);
    const std::shared_ptr<Stream> decoded = DecodedStream(encoded);
    REQUIRE(decoded);
    CHECK(EntriesOf(*decoded) == pair.model);
    CHECK(decoded->last_id() == pair.stream.last_id());
    CHECK(decoded->entries_added() == pair.stream.entries_added());

    pair.stream.TrimTo({.length_max = 0});
    CHECK(pair.stream.size() == 0);
    CHECK(pair.stream.memory_bytes() < 1000);
  }
}

TEST_CASE("stream: entries with the same fields cost little more than their values") {
  Stream stream;
  for (uint64_t i = 0; i < 100'000; ++i) {
    Append(stream, {1'700'000'000'000 + i, 0},
           {"temperature", std::to_string(20 + i % 10), "sensor", "kitchen"});
  }
  CHECK(stream.memory_bytes() < 100'000 * 18);
}

TEST_CASE("stream: a cheap trim takes whole blocks, and no more than its limit") {
  Stream stream;
  for (uint64_t i = 1; i <= 1000; ++i) Append(stream, {i, 0}, {"f", "v"});
  CHECK(stream.TrimTo({.length_max = 950, .whole_blocks = true}) == 0);
  CHECK(stream.TrimTo({.length_max = 850, .whole_blocks = true}) == 100);
  CHECK(stream.TrimTo({.length_max = 100, .whole_blocks = true, .limit = 250}) == 200);
  CHECK(stream.TrimTo({.first = {450, 0}, .whole_blocks = true}) == 100);
  CHECK(stream.first_id() == StreamId{401, 0});
}

struct Owner {
  std::string consumer;
  int64_t delivered_ms;
  uint64_t deliveries;
  bool operator==(const Owner&) const = default;
};
using Pending = std::map<StreamId, Owner>;

Pending PendingOf(const StreamGroup& group) {
  Pending pending;
  group.pending().ForEachFrom(kStreamIdMin, [&](const PendingEntry& entry) {
    pending[entry.id] = {std::string(entry.consumer->first), entry.delivered_ms, entry.deliveries};
    return true;
  });
  for (const auto& [name, consumer] : group.consumers()) {
    const std::string_view consumer_name = name;
    size_t count = 0;
    consumer.pending.ForEachFrom(kStreamIdMin, [&](const PendingId& entry) {
      ++count;
      CHECK(pending.at(entry.id).consumer == std::string_view(consumer_name));
      return true;
    });
    CHECK(count == consumer.pending.size());
  }
  CHECK(pending.size() == group.pending().size());
  return pending;
}

TEST_CASE("stream: what is pending in a group agrees with a map through every change") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Chance chance(seed);
  Stream stream;
  StreamGroup& group = *stream.AddGroup("readers");
  CHECK(stream.AddGroup("readers") == nullptr);
  Pending model;
  uint64_t newest = 0;
  for (int i = 0; i < 20'000; ++i) {
    const std::string name = "consumer" + std::to_string(chance.Below(4));
    const StreamId some{chance.Below(newest + 2), 0};
    if (chance.OneIn(2000)) {
      if (NamedConsumer* consumer = group.FindConsumer(name)) group.DeleteConsumer(*consumer);
      std::erase_if(model, [&](const auto& entry) { return entry.second.consumer == name; });
    } else if (chance.OneIn(i < 10'000 ? 4 : 2)) {
      REQUIRE(group.Acknowledge(some) == (model.erase(some) == 1));
    } else {
      const StreamId id = chance.OneIn(3) ? some : StreamId{++newest, 0};
      group.SetPending({id, i, 7, &group.FindOrAddConsumer(name)});
      model[id] = {name, i, 7};
    }
    if (i % 1000 == 0) REQUIRE(PendingOf(group) == model);
  }
  REQUIRE(PendingOf(group) == model);

  std::string encoded;
  stream.EncodeTo(encoded);
  const std::shared_ptr<Stream> decoded = DecodedStream(encoded);
  REQUIRE(decoded);
  CHECK(PendingOf(*decoded->FindGroup("readers")) == model);
  CHECK(decoded->memory_bytes() < stream.memory_bytes() * 3 / 2);
  CHECK(stream.DeleteGroup("readers"));
  CHECK(stream.memory_bytes() == Stream().memory_bytes());
}

// Everything that a stream holds, with its block layout and the orders of deliveries and messages.
std::string StateOf(const Stream& stream) {
  std::string state = std::to_string(stream.size());
  stream.EncodeTo(state);
  for (const auto& [name, group] : stream.groups()) {
    state += std::to_string(PendingOf(group).size()) + " " + std::to_string(group.released_count());
    for (const auto& [consumer_name, consumer] : group.consumers()) {
      state += " " + std::to_string(consumer.times().active_ms) + " " +
               std::to_string(consumer.pending.size());
    }
  }
  return state;
}

TEST_CASE("stream: a journal takes back every change") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Chance chance(seed);
  for (const StreamLimits& limits : {StreamLimits{}, StreamLimits{.block_entries = 3}}) {
    Stream stream;
    const auto change = [&](uint64_t count) {
      for (; count > 0; --count) {
        const uint64_t kind = chance.Below(6);
        if (kind < 3) ChangeEntries(stream, chance, limits);
        if (kind == 3 || kind == 4) ChangeGroup(stream, chance);
        if (kind == 5) ChangeProducers(stream, chance);
      }
    };
    for (int round = 0; round < 300; ++round) {
      const std::string before = StateOf(stream);
      std::pmr::monotonic_buffer_resource arena;
      Journal<Stream> journal(arena);
      stream.set_journal(&journal);
      change(1 + chance.Below(chance.OneIn(5) ? 400 : 10));
      stream.set_journal(nullptr);
      journal.Undo(stream);
      REQUIRE(StateOf(stream) == before);
      change(chance.Below(20));
    }
  }
}

TEST_CASE("stream: the journal of an append and a trim does not grow with the stream") {
  const auto journal_bytes = [](uint64_t size) {
    Stream stream;
    for (uint64_t i = 1; i <= size; ++i) Append(stream, {i, 0}, {"f", "v"});
    CountedMemory counted;
    std::pmr::monotonic_buffer_resource arena(/*initial_size=*/64, &counted);
    Journal<Stream> journal(arena);
    stream.set_journal(&journal);
    Append(stream, {size + 1, 0}, {"f", "v"});
    CHECK(stream.TrimTo({.length_max = size}) == 1);
    return counted.bytes();
  };
  CHECK(journal_bytes(50'050) == journal_bytes(150));
  CHECK(journal_bytes(150) < 1024);
}

TEST_CASE("stream: no mutated encoding crashes") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  for (const int size : {0, 1, 20, 400}) {
    Pair pair(seed, {});
    for (int i = 0; i < size; ++i) pair.Change(/*shrink=*/false);
    StreamGroup& group = *pair.stream.AddGroup("g");
    for (int i = 0; i < size / 4; ++i) {
      group.SetPending({pair.SomeId(), i, 1, &group.FindOrAddConsumer(std::to_string(i % 3))});
      pair.stream.TrackProducers().Add({std::to_string(i % 3), std::to_string(i)}, pair.SomeId());
    }
    std::string encoded;
    pair.stream.EncodeTo(encoded);
    MutateAndDecode(encoded, seed, [](const std::string& bytes) {
      const std::shared_ptr<Stream> decoded = DecodedStream(bytes);
      if (!decoded) return;
      CHECK(EntriesOf(*decoded).size() == decoded->size());
      CHECK(EntriesOf(*decoded, kStreamIdMin, kStreamIdMax, true).size() == decoded->size());
      decoded->TrimTo({.length_max = decoded->size() / 2});
      decoded->TrimTo({.length_max = 0});
    });
    CHECK_FALSE(DecodedStream(encoded + "x"));
  }
  CHECK_FALSE(DecodedStream(""));
}

}  // namespace
}  // namespace storage
