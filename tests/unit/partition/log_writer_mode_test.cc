// Tests changes of appendfsync during writes, and shutdown.
#include <doctest/doctest.h>

#include <memory>
#include <span>
#include <string>

#include "server/partition/replica/log_writer.h"
#include "tests/simulation/queued_executor.h"
#include "tests/simulation/simulated_disk.h"

namespace {

using server::LogWriter;
using storage::SharedLog;
using storage::SyncMode;

struct CountingDisk : sim::SimulatedDisk {
  using SimulatedDisk::SimulatedDisk;
  storage::Result<std::unique_ptr<storage::File>> CreateUnwritten(const std::string& path,
                                                                  uint64_t size) override {
    ++unwritten_files;
    return CreatePreallocated(path, size);
  }
  int unwritten_files = 0;
};

struct Fixture {
  Fixture()
      : log(std::move(*SharedLog::Open(
            disk, {.directory = "wal", .cluster_id = "c", .node_id = "n"}, nullptr))),
        writer({.on_safe = [](uint64_t) {},
                .on_failed = [](const std::string& what) { FAIL(what); },
                .on_full = [](bool) {},
                .on_written = [] {}}) {
    writer.Open(log.get(), &disk, SyncMode::kNever,
                {.writer = executor, .beside = beside, .preparer = preparer});
    Append();
    RunAll();  // Creating the first segment syncs it.
    Append();
    RunAll();
    REQUIRE(log->written_sequence() == log->last_sequence());
    REQUIRE(log->durable_sequence() < log->written_sequence());
  }

  void Append(size_t bytes = 3) {
    const raft::Entry entry{.term = 1,
                            .index = ++index,
                            .kind = raft::EntryKind::kCommands,
                            .payload = std::make_shared<const std::string>(bytes, 'x')};
    log->AppendEntries(0, std::span(&entry, 1));
  }
  void RunAll() {
    for (int turn = 0; turn < 3; ++turn) {
      writer.Write();
      preparer.RunAll();
      executor.RunAll();
      beside.RunAll();
    }
  }
  // Whether the log becomes durable without a further write.
  bool BecomesDurable() {
    preparer.RunAll();
    executor.RunAll();
    beside.RunAll();
    executor.RunAll();
    return log->durable_sequence() == log->last_sequence();
  }

  CountingDisk disk{1};
  sim::QueuedExecutor executor;
  sim::QueuedExecutor beside;
  sim::QueuedExecutor preparer;
  std::unique_ptr<SharedLog> log;
  LogWriter writer;
  raft::Index index = 0;
};

}  // namespace

TEST_CASE_FIXTURE(Fixture,
                  "log writer: a stronger appendfsync syncs at once what was written before") {
  SUBCASE("always") { writer.SetMode(SyncMode::kAlways); }
  SUBCASE("everysec") { writer.SetMode(SyncMode::kEverySecond); }
  CHECK(BecomesDurable());
}

TEST_CASE_FIXTURE(Fixture, "log writer: also what is just being written") {
  writer.SetMode(SyncMode::kEverySecond);
  REQUIRE(BecomesDurable());
  Append();
  RunAll();
  writer.Tick(2000);  // Starts a sync, so the next write runs concurrently.
  Append();
  writer.Write();
  REQUIRE_FALSE(log->HasPending());
  writer.SetMode(SyncMode::kAlways);
  CHECK(BecomesDurable());
}

TEST_CASE_FIXTURE(Fixture, "log writer: a sync that meets a running job is not skipped") {
  writer.SetMode(SyncMode::kEverySecond);
  REQUIRE(BecomesDurable());
  Append();
  RunAll();
  writer.Tick(1000);
  Append();
  writer.Write();
  SUBCASE("a sync") { beside.RunAll(); }
  SUBCASE("a write") { executor.RunAll(); }
  writer.Tick(2000);
  REQUIRE_FALSE(BecomesDurable());
  writer.Tick(2010);
  CHECK(BecomesDurable());
}

TEST_CASE_FIXTURE(Fixture, "log writer: a worker takes a large write, and those of a busy shard") {
  Append();
  CHECK(writer.Write());
  SUBCASE("large") { Append(5 << 20); }
  SUBCASE("busy") {
    writer.set_shard_is_busy(true);
    Append();
  }
  CHECK_FALSE(writer.Write());
  CHECK(log->written_sequence() < log->last_sequence());
  beside.RunAll();
  CHECK(log->written_sequence() == log->last_sequence());
}

TEST_CASE_FIXTURE(Fixture, "log writer: a weaker one syncs nothing more") {
  writer.SetMode(SyncMode::kNever);
  CHECK_FALSE(BecomesDurable());
}

TEST_CASE_FIXTURE(Fixture, "log writer: a few early syncs leave little for a segment's end") {
  constexpr size_t kEntryBytes = 256 << 10;
  int syncs = 0;
  for (Append(kEntryBytes); !log->PendingMustSync(); Append(kEntryBytes)) {
    const uint64_t durable = log->durable_sequence();
    RunAll();
    if (log->durable_sequence() != durable) ++syncs;
  }
  CHECK((log->written_sequence() - log->durable_sequence()) * kEntryBytes <= 1 << 20);
  CHECK(syncs <= 8);
}

TEST_CASE_FIXTURE(Fixture, "log writer: only appendfsync always writes zeros to a new segment") {
  int expected = 1;
  SUBCASE("no") {}
  SUBCASE("always") {
    writer.SetMode(SyncMode::kAlways);
    expected = 0;
  }
  Append(33 << 20);  // More than half a segment.
  RunAll();
  REQUIRE(disk.Open("wal/00000000000000000002.dat"));
  CHECK(disk.unwritten_files == expected);
}

TEST_CASE_FIXTURE(Fixture, "log writer: a sync that is wanted soon delays no later write") {
  Append();
  const uint64_t wanted = log->last_sequence();
  writer.SyncSoon();
  writer.Write();
  Append();
  writer.Write();
  beside.RunAll();
  CHECK(log->written_sequence() == log->last_sequence());
  CHECK(log->durable_sequence() < wanted);
  executor.RunAll();
  CHECK(log->durable_sequence() >= wanted);
}

TEST_CASE_FIXTURE(Fixture, "log writer: the removal of old segments delays no sync") {
  const std::string oldest = "wal/00000000000000000001.dat";
  writer.SetMode(SyncMode::kAlways);
  for (int entry = 0; entry < 2; ++entry) {
    Append(33 << 20);
    RunAll();
  }
  log->Release(0, index);
  for (int turn = 0; turn < 3; ++turn) {
    Append();
    writer.Write();
    executor.RunAll();
  }
  CHECK(log->durable_sequence() == log->last_sequence());
  CHECK(disk.Open(oldest));
  CHECK_FALSE(writer.idle());
  RunAll();
  CHECK_FALSE(disk.Open(oldest));
  CHECK(writer.idle());
}

TEST_CASE_FIXTURE(Fixture, "log writer: the end writes and syncs what is left") {
  Append();  // Not even written.
  const uint64_t last = log->last_sequence();
  SUBCASE("nothing is out") {}
  SUBCASE("a write is out, whose outcome does not come back") {
    writer.SetMode(SyncMode::kAlways);
    writer.Write();
    REQUIRE(executor.Step());  // Runs the work but not its callback.
  }
  CHECK(writer.Finish());
  CHECK(log->durable_sequence() >= last);
}

TEST_CASE_FIXTURE(Fixture, "log writer: an end whose sync fails is no clean one") {
  Append();
  disk.faults().sync_errors = 1;
  CHECK_FALSE(writer.Finish());
}

// The kernel reports a failed writeback to only one of two concurrent syncs of a file.
TEST_CASE_FIXTURE(Fixture, "log writer: a vote is not synced beside a running sync") {
  writer.SetMode(SyncMode::kEverySecond);
  REQUIRE(BecomesDurable());
  Append();
  RunAll();
  writer.Tick(1000);
  REQUIRE(writer.syncs());
  const uint64_t vote = log->AppendHardState(0, {.term = 2});
  writer.Write();
  beside.RunAll();
  CHECK(log->durable_sequence() < vote);
  CHECK(BecomesDurable());
}
