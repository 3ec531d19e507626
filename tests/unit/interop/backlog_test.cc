#include <doctest/doctest.h>

#include <random>

#include "server/partition/execution/borrowed_arguments.h"
#include "server/partition/execution/effect_batch.h"
#include "server/partition/execution/entry_feed.h"
#include "server/partition/execution/receipts.h"
#include "server/partition/replica/partition_log.h"
#include "server/transfer/redis/encode_command.h"
#include "server/transfer/redis/stream_cut.h"

namespace server {
namespace {

raft::Entry EntryOf(raft::Index index, EffectBatch batch) {
  return {1, index, raft::EntryKind::kCommands, std::make_shared<const std::string>(batch.Take())};
}

struct FakeLogs final : RetainedLogs {
  const raft::Entry& Add(uint32_t partition, const std::string& command) {
    EffectBatch batch;
    batch.AddRaw(0, command, 0);
    return entries[partition].emplace_back(EntryOf(entries[partition].size() + 1, batch));
  }
  bool Has(uint32_t, raft::Index index) const override { return index > released; }
  std::vector<raft::Entry> Read(uint32_t partition, raft::Index first, size_t) const override {
    std::vector<raft::Entry> read;
    const raft::Index last = std::min<raft::Index>(first + 2, entries[partition].size());
    for (; Has(partition, first) && first <= last; ++first)
      read.push_back(entries[partition][first - 1]);
    return read;
  }

  std::array<std::vector<raft::Entry>, 3> entries;
  raft::Index released = 0;
};

TEST_CASE("entry commands: effects form a transaction, and internal ones are left out") {
  const std::string del = EncodeCommand({"del", "a"});
  EffectBatch batch;
  batch.AddRaw(0, "*2\r\n$3\r\ndelXX$1\r\naYY", 0);
  batch.AddRaw(kMarkerDatabase, EncodeCommand({kPositionMarker, ""}), 0);
  AddReceipt({}, ":1\r\n", 0, batch);
  std::string out;
  CHECK(AppendEntryCommands(EntryOf(1, batch), {}, out) == EntryScope::kKeys);
  CHECK(out == del);

  batch.AddRaw(3, EncodeCommand({"FlushDB"}), 0);
  CHECK(AppendEntryCommands(EntryOf(2, batch), {}, out) == EntryScope::kDatabases);
  CHECK(out == del + EncodeCommand({"MULTI"}) + del + EncodeCommand({"SELECT", "3"}) +
                   EncodeCommand({"FlushDB"}) + EncodeCommand({"EXEC"}) +
                   EncodeCommand({"SELECT", "0"}));
}

TEST_CASE("entry commands: an entry that borrows an argument yields nothing") {
  EffectBatch batch;
  batch.AddRaw(0, EncodeCommand({"del", "a"}), 0);
  batch.AddRaw(kMarkerDatabase, EncodeCommand({kBorrowMarker, "id", "loans"}), 0);
  batch.AddRaw(0, EncodeCommand({"set", "a", ""}), 0);
  std::string out;
  CHECK(AppendEntryCommands(EntryOf(1, batch), {}, out) == EntryScope::kStaged);
  CHECK(out == "");
}

TEST_CASE("backlog: bytes that are rebuilt from the log equal the original ones") {
  for (uint64_t seed = 0; seed < 10; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    FakeLogs logs;
    Backlog backlog(0, logs, {}, base::kUnlimitedMemory);
    std::string all;
    for (int i = 0; i < 600; ++i) {
      const auto partition = static_cast<uint32_t>(random() % (1 + seed % 3));
      const std::string command =
          EncodeCommand({"set", std::to_string(i), std::string(random() % 6000, 'v')});
      all += command;
      if (random() % 10 == 0) {
        backlog.AddText(command);
      } else {
        backlog.AddEntry(partition, logs.Add(partition, command));
      }
      const size_t from = random() % all.size();
      const std::string expected = all.substr(from, random() % 100'000);
      std::string read;
      REQUIRE(backlog.Read(static_cast<int64_t>(from), static_cast<int64_t>(from + expected.size()),
                           read));
      REQUIRE((read == expected));
      backlog.ReleaseBelow(backlog.end());
    }
    CHECK(backlog.memory_bytes() < all.size() / 4);

    logs.released = 50;
    std::string read;
    CHECK_FALSE(backlog.Read(0, 1, read));
    CHECK(backlog.begin() > 0);
    backlog.ForgetReleased();
    REQUIRE(backlog.Read(backlog.begin(), backlog.end(), read));
    CHECK(read.size() > all.size() / 2);
    CHECK(all.ends_with(read));
  }
}

TEST_CASE("cut: checkpoints and stream together hold each entry once") {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    const auto partitions = static_cast<uint32_t>(1 + seed % 3);
    FakeLogs logs;
    Backlog backlog(0, logs, {}, base::kUnlimitedMemory);
    PartitionIndexes streamed;
    for (uint32_t partition = 0; partition < partitions; ++partition) {
      backlog.AddEntry(partition, logs.Add(partition, EncodeCommand({"incr", "old"})));
      streamed[partition] = 1;
    }

    CutFinder finder(backlog.end());
    PartitionIndexes checkpoints = streamed;
    std::string newer;
    for (int i = 0; i < 20; ++i) {
      const auto partition = static_cast<uint32_t>(random() % partitions);
      const std::string command = EncodeCommand({"incr", std::to_string(i)});
      if (checkpoints[partition] == streamed[partition] && random() % 4 != 0) {
        ++checkpoints[partition];
      } else {
        newer += command;
      }
      const int64_t begin = backlog.end();
      backlog.AddEntry(partition, logs.Add(partition, command));
      finder.Add({partition, ++streamed[partition], begin, backlog.end()});
    }

    const std::optional<StreamCut> cut =
        finder.Find(checkpoints, streamed, backlog, discovery::PartitionMap(3));
    REQUIRE(cut);
    std::string received = cut->prefix;
    REQUIRE(backlog.Read(cut->offset, backlog.end(), received));
    CHECK(received == newer);
    CHECK(cut->announced_offset() + std::ssize(received) == backlog.end());
    if (partitions == 1) CHECK(cut->prefix.empty());
    for (const raft::Index outside : {raft::Index{0}, streamed[0] + 1}) {
      checkpoints[0] = outside;
      CHECK_FALSE(finder.Find(checkpoints, streamed, backlog, discovery::PartitionMap(3)));
    }
  }
}

TEST_CASE("feed: passes on committed entries once, and reports a gap") {
  struct Sink final : FeedSink {
    void OnEntries(std::vector<raft::Entry> entries) override {
      for (const raft::Entry& entry : entries) seen += std::to_string(entry.index);
    }
    void OnGap() override { seen += " gap"; }
    int64_t ReplicasWith(raft::Index) override { return 0; }
    std::string seen;
  };
  const LogSpool disk(/*executor=*/nullptr, "");
  raft::Log log(disk, {}, {});
  for (raft::Index index = 1; index <= 5; ++index) log.Append(EntryOf(index, {}));
  const auto sink = std::make_shared<Sink>();
  EntryFeed feed;
  feed.Start(/*reader=*/7, 1, sink);
  for (const raft::Index commit : {0, 3, 3, 4}) feed.OnCommitted(log, commit);
  CHECK(sink->seen == "234");

  const auto second = std::make_shared<Sink>();
  feed.Start(/*reader=*/8, 2, second);
  feed.OnCommitted(log, 4);
  feed.Stop(8);
  CHECK(second->seen == "34");
  CHECK(feed.Serves(7));

  log.ResetTo({1, 9});  // As after a snapshot.
  feed.OnCommitted(log, 9);
  CHECK(sink->seen == "234 gap");
  CHECK_FALSE(feed.active());
}

}  // namespace
}  // namespace server
