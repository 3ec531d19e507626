#include "server/transfer/redis/entry_merger.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "base/field_codec.h"
#include "server/partition/execution/effect_batch.h"
#include "server/partition/execution/slot_record.h"
#include "server/transfer/redis/encode_command.h"
#include "server/transfer/redis/stream_cut.h"

namespace server {
namespace {

// A stream of two partitions, of which the second is new.
struct MergedLogs final : RetainedLogs {
  void Add(uint32_t partition, int database, const std::string& effect) {
    EffectBatch batch;
    batch.AddRaw(database, effect, 0);
    merger.Add(partition, {1, ++last[partition], raft::EntryKind::kCommands,
                           std::make_shared<const std::string>(batch.Take())});
    while (const auto merged = merger.Next()) {
      const int64_t begin = backlog.end();
      if (merged->counts) backlog.AddEntry(merged->partition, merged->entry);
      cut.Add({merged->partition, merged->entry.index, begin, backlog.end(), merged->epoch});
    }
  }
  void Write(uint32_t partition, const char* value) { Add(partition, 0, Set(value)); }
  void Mark(uint32_t partition, SlotEdit::Kind kind, discovery::SlotEpoch epoch) {
    const SlotEdit edit{kind, {.epoch = epoch, .foreign = "0-99"}};
    Add(partition, kMarkerDatabase, EncodeCommand({kSlotsMarker, base::EncodeFields(edit)}));
  }
  std::string From(int64_t offset) {
    std::string bytes;
    REQUIRE(backlog.Read(offset, backlog.end(), bytes));
    return bytes;
  }
  static std::string Set(const char* value) { return EncodeCommand({"set", "k", value}); }

  bool Has(uint32_t, raft::Index) const override { return false; }
  std::vector<raft::Entry> Read(uint32_t, raft::Index, size_t) const override { return {}; }

  EntryMerger merger{discovery::PartitionMap(1), discovery::SlotSet::All()};
  Backlog backlog{0, *this, {}, base::kUnlimitedMemory};
  CutFinder cut{0};
  PartitionIndexes last;
};

}  // namespace

TEST_CASE("merger: a target's writes wait for the last ones of the source") {
  MergedLogs logs;
  logs.Write(1, "of an earlier time");
  logs.Mark(1, SlotEdit::Kind::kRecord, 2);
  logs.Write(1, "second");
  CHECK(logs.From(0).empty());
  CHECK(logs.merger.awaited() == 2);
  CHECK(logs.merger.waiting_bytes() > 0);
  logs.Write(0, "first");
  logs.Mark(0, SlotEdit::Kind::kLeave, 2);
  CHECK(logs.From(0) == MergedLogs::Set("first") + MergedLogs::Set("second"));
  CHECK(logs.merger.awaited() == 0);
  CHECK(logs.merger.waiting_bytes() == 0);
  CHECK(logs.merger.Needs(1));

  logs.Mark(1, SlotEdit::Kind::kLeave, 3);
  CHECK_FALSE(logs.merger.Needs(1));
  CHECK(logs.merger.awaited() == 3);
  logs.Mark(1, SlotEdit::Kind::kRecount, 3);  // Its id is used again.
  CHECK_FALSE(logs.merger.failed());
  logs.Mark(0, SlotEdit::Kind::kRecount, 4);
  CHECK(logs.merger.failed());
}

TEST_CASE("cut: a partition without a checkpoint counts by its epochs") {
  MergedLogs logs;
  discovery::PartitionMap map(1);
  const discovery::PartitionMap before = map;
  map.AddGroup();
  map.Complete(map.Plan(0, 1, {0, 99}));
  map.Complete(map.Plan(1, 0, {0, 99}));
  logs.Write(0, "a");
  logs.Mark(0, SlotEdit::Kind::kLeave, 2);
  logs.Mark(1, SlotEdit::Kind::kRecord, 2);
  logs.Write(1, "b");
  logs.Mark(1, SlotEdit::Kind::kLeave, 3);
  logs.Mark(0, SlotEdit::Kind::kRecord, 3);
  logs.Write(0, "c");
  const auto rest = [&logs](raft::Index checkpoint, const discovery::PartitionMap& its) {
    const auto cut = logs.cut.Find({{0, checkpoint}}, logs.last, logs.backlog, its);
    return cut ? cut->prefix + logs.From(cut->offset) : "no cut";
  };
  CHECK(rest(1, before) == MergedLogs::Set("b") + MergedLogs::Set("c"));
  CHECK(rest(3, map) == MergedLogs::Set("c"));
}

}  // namespace server
