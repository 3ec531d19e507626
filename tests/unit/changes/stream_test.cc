#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "base/field_codec.h"
#include "server/partition/execution/effect_batch.h"
#include "server/transfer/changes/cut.h"
#include "server/transfer/changes/segment.h"

namespace server {
namespace {

using Kind = LoggedChange::Kind;

// The entry's index is its stamp.
LoggedEntry EntryOf(base::Stamp stamp, int database = 0,
                    const std::vector<std::string_view>& effect = {"del", "key"}) {
  EffectBatch batch;
  batch.AddCommand(database, effect, /*now_ms=*/0);
  batch.EndWith(stamp);
  return {stamp, batch.Take()};
}

LoggedEntry DepartureOf(base::Stamp stamp, const Departure& departure) {
  return EntryOf(stamp, kMarkerDatabase,
                 {kReaderMarker, kDepartureMark, base::EncodeFields(departure)});
}

struct Stream {
  // Returns the stamps that leave, or the gap.
  std::string Add(const std::vector<PartitionChanges>& partitions) {
    std::vector<std::string> encoded;
    for (const PartitionChanges& each : partitions) encoded.push_back(base::EncodeFields(each));
    std::vector<LoggedChange> changes;
    const auto added = merger.Add(std::vector<std::string_view>(std::from_range, encoded), changes);
    std::string text;
    for (const LoggedChange& change : changes) text += std::to_string(change.stamp) + " ";
    return text + added.error_or("");
  }

  LogMerger merger{"name", {1, 1, {{0, 0, 1, 1}, {1, 0, 1, 1}}}};
};

PartitionChanges Entries(std::vector<LoggedEntry> entries) {
  return {.entries = std::move(entries)};
}

TEST_CASE("log merger: a change leaves once all logs have reached its stamp") {
  Stream stream;
  CHECK(stream.Add({Entries({EntryOf(2), EntryOf(6)}), {}}) == "");
  CHECK(stream.Add({{}, Entries({EntryOf(3), EntryOf(4)})}) == "2 3 4 ");
  const ReadProgress progress = stream.merger.progress();
  CHECK(progress.until == 4);
  CHECK(progress.positions[0].index == 2);
  CHECK(stream.merger.Request(progress).partitions[0].after.index == 6);
}

TEST_CASE("log merger: the target of a move holds back all that follows the departure") {
  Stream stream;
  CHECK(stream.Add({Entries({EntryOf(9)}),
                    Entries({EntryOf(3), DepartureOf(5, {.to = 2}), EntryOf(10)})}) == "3 ");
  CHECK(stream.merger.progress().positions[1].partition == 2);
  CHECK(stream.Add({{}, Entries({EntryOf(4), EntryOf(7), EntryOf(12)})}) == "7 9 ");
}

TEST_CASE("log merger: a gap follows all changes that precede it") {
  Stream stream;
  const LoggedEntry unknown_keys = EntryOf(8, kMarkerDatabase, {kReaderMarker, kKeysMark, ""});
  CHECK(stream.Add({Entries({EntryOf(5), unknown_keys, EntryOf(9)}), {}}) == "");
  CHECK(stream.merger.Request({}).awaited == 7);
  CHECK(stream.Add({{}, Entries({EntryOf(6), EntryOf(10)})}) ==
        "5 6 partition 0 was flushed just when it received slots");
  CHECK(stream.merger.progress().until == 7);
}

TEST_CASE("log merger: the other logs are asked once to reach a gap") {
  Stream stream;
  const PartitionChanges released{.status = PartitionChanges::Status::kReleased};
  CHECK(stream.Add({Entries({EntryOf(5)}), {}}) == "");
  CHECK(stream.Add({released, {}}) == "");
  Stream replaced = stream;
  CHECK(stream.Add({released, Entries({EntryOf(6)})}).starts_with("5 partition 0 no longer"));
  CHECK(replaced.Add({released, {}}).starts_with("partition 0 no longer"));
}

TEST_CASE("log merger: it does not hurry while a log stands still") {
  Stream stream;
  const std::string value(kChangesBytesMax, 'v');
  CHECK(stream.Add({Entries({EntryOf(5, 0, {"set", "key", value})}), {}}) == "");
  CHECK(stream.merger.is_behind());
  CHECK(stream.Add({{}, {}}) == "");
  CHECK(!stream.merger.is_behind());
}

TEST_CASE("log merger: a stamp that goes back is a gap") {
  CHECK(Stream().Add({Entries({EntryOf(5), EntryOf(4)}), Entries({EntryOf(9)})}) ==
        "5 partition 0 has gone back in time");
}

// Returns the stamps of the effects that the cut takes.
std::string Taken(Cut& cut, const std::vector<LoggedChange>& changes) {
  std::string text;
  for (const LoggedChange& change : changes) {
    if (cut.Takes(change)) text += std::to_string(change.stamp) + " ";
  }
  return text;
}

std::vector<LoggedChange> WorkOf(base::Stamp stamp, uint32_t partition) {
  return {{Kind::kCommitted, stamp, partition, stamp, "id"},
          {Kind::kEffects, stamp, partition, stamp, "id"},
          {Kind::kEnded, stamp, partition, stamp, "id"}};
}

TEST_CASE("cut: a decided transaction is whole, and an undecided one is absent") {
  std::vector<LoggedChange> changes = {{Kind::kPrepared, 2, 1, 2, "id"}};
  changes.append_range(WorkOf(4, 0));
  changes.push_back({Kind::kEffects, 5, 1, 5});
  Cut undecided({}, 3);
  Cut decided({}, 4);
  CHECK(Taken(undecided, changes) + Taken(undecided, WorkOf(6, 1)) == "");
  CHECK(Taken(decided, changes) == "4 ");
  CHECK(decided.CompleteUntil(5) == 3);
  CHECK(Taken(decided, WorkOf(6, 1)) == "6 ");
  CHECK(decided.CompleteUntil(6) == 4);
}

TEST_CASE("cut: a commit in one round counts from its last prepare, when its client is answered") {
  std::vector<LoggedChange> changes = {
      {.kind = Kind::kPrepared, .stamp = 2, .transaction = "id", .writers = 2},
      {Kind::kPrepared, 3, 1, 3, "id"},
      {Kind::kEffects, 4, 2, 4}};
  changes.append_range(WorkOf(5, 0));
  changes.append_range(WorkOf(6, 1));
  Cut before({}, 2);
  Cut after({}, 4);
  CHECK(Taken(before, changes) == "");
  CHECK(Taken(after, changes) == "4 5 6 ");
}

TEST_CASE("segment: any changed or missing byte is noticed") {
  const std::string bytes = EncodeSegment(
      {.from = 1, .end = {1, 2, {{}}}, .changes = {{.stamp = 2, .effects = "effects"}}});
  CHECK(DecodeSegment(bytes).value().changes.at(0).effects == "effects");
  for (size_t at = 0; at < bytes.size(); ++at) {
    std::string changed = bytes;
    changed[at] = static_cast<char>(changed[at] ^ 4);
    CHECK(!DecodeSegment(changed));
    CHECK(!DecodeSegment(bytes.substr(0, at)));
  }
}

}  // namespace
}  // namespace server
