#include "storage/wal/shared_log.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <thread>

#include "storage/wal/shared_log_segment.h"
#include "storage/wal/tail_mark.h"
#include "tests/simulation/simulated_disk.h"

namespace {

using storage::PartitionId;
using storage::SharedLog;

const SharedLog::Options kOptions = {.directory = "wal/shard-000",
                                     .segment_bytes = 32 << 10,
                                     .cluster_id = "cluster-a",
                                     .node_id = "node-a"};

std::unique_ptr<SharedLog> Open(sim::SimulatedDisk& disk,
                                const SharedLog::Options& options = kOptions) {
  auto log = SharedLog::Open(disk, options, nullptr);
  if (!log) FAIL(log.error().what);
  return std::move(*log);
}

raft::Entry Entry(raft::Term term, raft::Index index, const std::string& payload) {
  return {.term = term,
          .index = index,
          .kind = raft::EntryKind::kCommands,
          .payload = std::make_shared<const std::string>(payload)};
}

uint64_t Append(SharedLog& log, PartitionId partition, const raft::Entry& entry) {
  return log.AppendEntries(partition, std::span(&entry, 1));
}

bool Write(SharedLog& log, bool sync = true) {
  std::unique_ptr<SharedLog::WriteJob> job = log.TakeJob(sync);
  if (!job) return true;
  job->Run();
  return log.Complete(std::move(job)).has_value();
}

void RemoveObsolete(sim::SimulatedDisk& disk, SharedLog& log) {
  for (const std::string& path : log.TakeObsoleteSegments()) REQUIRE(disk.Remove(path));
}

// Appends entries first..last, each in a write of its own.
void Fill(SharedLog& log, PartitionId partition, raft::Index first, raft::Index last,
          size_t payload_bytes = 100) {
  for (raft::Index index = first; index <= last; ++index) {
    Append(log, partition, Entry(1, index, std::string(payload_bytes, 'x')));
    REQUIRE(Write(log));
  }
}

size_t Segments(const sim::SimulatedDisk& disk) {
  const std::vector<std::string> paths = disk.Paths();
  return static_cast<size_t>(std::count_if(
      paths.begin(), paths.end(), [](const std::string& path) { return path.ends_with(".dat"); }));
}

// Flips one bit of the record that holds the entry.
void DamageEntry(sim::SimulatedDisk& disk, const std::string& payload) {
  for (const std::string& path : disk.Paths()) {
    std::string bytes = disk.Bytes(path);
    const size_t at = bytes.find(payload);
    if (at == std::string::npos) continue;
    bytes[at] = static_cast<char>(bytes[at] ^ 4);
    return disk.SetBytes(path, bytes);
  }
  FAIL("no such entry on disk");
}

}  // namespace

TEST_CASE("shared log: a new one is empty, and stays so when it is opened again") {
  sim::SimulatedDisk disk;
  CHECK(Open(disk)->TakeRecovered().empty());
  auto log = Open(disk);
  CHECK(log->TakeRecovered().empty());
  CHECK(log->damage().empty());
  CHECK_FALSE(log->HasPending());
  CHECK(log->TakeJob(true) == nullptr);
}

TEST_CASE("shared log: what was synced is there after a start") {
  sim::SimulatedDisk disk;
  {
    auto log = Open(disk);
    log->AppendHardState(3, {.term = 7, .voted_for = 2});
    Append(*log, 3, Entry(6, 1, "one"));
    Append(*log, 3, Entry(7, 2, "two"));
    Append(*log, 4, Entry(1, 1, "other"));
    REQUIRE(Write(*log));
  }
  auto log = Open(disk);
  auto recovered = log->TakeRecovered();
  REQUIRE(recovered.size() == 2);
  CHECK(recovered[3].hard_state == raft::HardState{.term = 7, .voted_for = 2});
  CHECK(recovered[3].first == 1);
  CHECK(recovered[3].last == raft::Position{.term = 7, .index = 2});
  CHECK_FALSE(recovered[3].corrupt);
  const std::vector<raft::Entry> entries = log->Read(3, 1, 1000);
  REQUIRE(entries.size() == 2);
  CHECK(*entries[0].payload == "one");
  CHECK(*entries[1].payload == "two");
  CHECK(entries[1].kind == raft::EntryKind::kCommands);
  CHECK(log->TermAt(3, 1) == 6);
  CHECK_FALSE(log->TermAt(3, 3).has_value());
}

TEST_CASE("shared log: entries can be read before, while and after they are written") {
  sim::SimulatedDisk disk;
  auto log = Open(disk);
  Append(*log, 0, Entry(1, 1, "first"));
  CHECK(*log->Read(0, 1, 100).at(0).payload == "first");
  auto job = log->TakeJob(true);
  Append(*log, 0, Entry(1, 2, "second"));
  CHECK(log->Read(0, 1, 100).size() == 2);
  job->Run();
  CHECK(log->Read(0, 1, 100).size() == 2);
  REQUIRE(log->Complete(std::move(job)));
  CHECK(*log->Read(0, 1, 100).at(1).payload == "second");
  REQUIRE(Write(*log));
  CHECK(*log->Read(0, 2, 100).at(0).payload == "second");
  CHECK(log->Read(0, 1, 1).size() == 1);  // At least one, whatever the limit.
  CHECK(log->Read(0, 3, 100).empty());
}

TEST_CASE("shared log: sequences tell what is written and what is durable") {
  sim::SimulatedDisk disk;
  auto log = Open(disk);
  const uint64_t first = Append(*log, 0, Entry(1, 1, "a"));
  CHECK(log->written_sequence() < first);
  auto job = log->TakeJob(false);
  CHECK(log->TakeJob(true) == nullptr);  // One at a time.
  const uint64_t second = Append(*log, 0, Entry(1, 2, "b"));
  job->Run();
  REQUIRE(log->Complete(std::move(job)));
  CHECK(log->written_sequence() == first);
  CHECK(log->durable_sequence() < first);
  REQUIRE(Write(*log, false));
  CHECK(log->written_sequence() == second);
  REQUIRE(Write(*log, true));  // Nothing is pending, but something is unsynced.
  CHECK(log->durable_sequence() == second);
  CHECK(log->TakeJob(true) == nullptr);

  const uint64_t vote = log->AppendHardState(0, {.term = 2, .voted_for = 1});
  REQUIRE(Write(*log, false));
  CHECK(log->durable_sequence() == vote);  // A vote is never left unsynced.
}

TEST_CASE("shared log: an entry stored again replaces it and all that follow") {
  sim::SimulatedDisk disk;
  {
    auto log = Open(disk);
    Fill(*log, 0, 1, 5);
    Append(*log, 0, Entry(2, 3, "new"));
    CHECK(log->Last(0) == raft::Position{.term = 2, .index = 3});
    REQUIRE(Write(*log));
  }
  auto log = Open(disk);
  CHECK(log->Last(0) == raft::Position{.term = 2, .index = 3});
  CHECK(*log->Read(0, 3, 10).at(0).payload == "new");
}

TEST_CASE("shared log: after a reset it goes on behind the given position") {
  sim::SimulatedDisk disk;
  {
    auto log = Open(disk);
    log->AppendHardState(0, {.term = 4, .voted_for = 9});
    Fill(*log, 0, 1, 5);
    log->Reset(0, {.term = 4, .index = 100});
    CHECK(log->FirstIndex(0) == 0);
    REQUIRE(Write(*log));
  }
  {
    auto log = Open(disk);
    auto recovered = log->TakeRecovered();
    CHECK(recovered[0].start == raft::Position{.term = 4, .index = 100});
    CHECK(recovered[0].first == 0);
    CHECK(recovered[0].last == raft::Position{});
    CHECK(recovered[0].hard_state.voted_for == 9);
    CHECK_FALSE(recovered[0].corrupt);
    Append(*log, 0, Entry(4, 101, "next"));
    REQUIRE(Write(*log));
  }
  CHECK(Open(disk)->FirstIndex(0) == 101);
}

TEST_CASE("shared log: segments rotate, and released ones go, oldest first") {
  sim::SimulatedDisk disk;
  auto log = Open(disk);
  log->AppendHardState(0, {.term = 1, .voted_for = 5});
  Append(*log, 1, Entry(1, 1, "holds back"));
  Fill(*log, 0, 1, 1000);
  const size_t segments = disk.Paths().size();
  CHECK(segments >= 5);
  log->Release(0, 1000);
  REQUIRE(Write(*log));
  RemoveObsolete(disk, *log);
  RemoveObsolete(disk, *log);
  CHECK(disk.Paths().size() == segments);  // Partition 1 needs the first.
  log->Release(1, 1);
  REQUIRE(Write(*log));
  RemoveObsolete(disk, *log);
  RemoveObsolete(disk, *log);
  CHECK(Segments(disk) == 1);

  Fill(*log, 0, 1001, 1003);
  log = Open(disk);
  auto recovered = log->TakeRecovered();
  CHECK(recovered[0].first == 1001);
  CHECK(recovered[0].start == raft::Position{.term = 1, .index = 1000});
  CHECK(recovered[0].hard_state.voted_for == 5);
  CHECK_FALSE(recovered[0].corrupt);
  CHECK(recovered[1].start.index == 1);
  CHECK_FALSE(recovered[1].corrupt);
}

TEST_CASE("shared log: an obsolete segment stays until its release is durable") {
  sim::SimulatedDisk disk;
  auto log = Open(disk);
  Fill(*log, 0, 1, 600);
  log->Release(0, 600);
  CHECK(log->TakeObsoleteSegments().empty());
  CHECK(log->TakeObsoleteSegments().empty());
  REQUIRE(Write(*log));
  CHECK_FALSE(log->TakeObsoleteSegments().empty());
}

TEST_CASE("shared log: every change that leaves a segment unused frees it") {
  sim::SimulatedDisk disk;
  auto log = Open(disk);
  const auto frees_segments = [&] {
    REQUIRE(Write(*log));
    CHECK(log->TakeObsoleteSegments().empty());  // The first call only finds them.
    return !log->TakeObsoleteSegments().empty();
  };
  Fill(*log, 0, 1, 300);
  REQUIRE_FALSE(frees_segments());

  SUBCASE("release") { log->Release(0, 300); }
  SUBCASE("reset") { log->Reset(0, {.term = 2, .index = 500}); }
  SUBCASE("replaced first entry") { Append(*log, 0, Entry(2, 1, "new")); }
  SUBCASE("rotation without entries") {
    log->Release(0, 300);
    REQUIRE(frees_segments());
    for (raft::Term term = 2; term < 1000; ++term) log->AppendHardState(0, {.term = term});
  }
  CHECK(frees_segments());
}

TEST_CASE("shared log: a record larger than a segment is stored all the same") {
  sim::SimulatedDisk disk;
  const std::string large(100 << 10, 'L');
  {
    auto log = Open(disk);
    Append(*log, 0, Entry(1, 1, "small"));
    Append(*log, 0, Entry(1, 2, large));
    Append(*log, 0, Entry(1, 3, "after"));
    REQUIRE(Write(*log));
  }
  auto log = Open(disk);
  const std::vector<raft::Entry> entries = log->Read(0, 1, 1 << 20);
  REQUIRE(entries.size() == 3);
  CHECK(*entries[1].payload == large);
  CHECK(*entries[2].payload == "after");
}

TEST_CASE("shared log: a prepared segment is used, and a write waits for one under way") {
  sim::SimulatedDisk disk;
  auto log = Open(disk);
  CHECK(log->TakePrepareJob() == nullptr);  // The first segment is nearly empty.
  Fill(*log, 0, 1, 100);
  auto prepare = log->TakePrepareJob();
  REQUIRE(prepare != nullptr);
  CHECK(log->TakePrepareJob() == nullptr);
  raft::Index index = 101;
  for (; index < 200; ++index) {
    Append(*log, 0, Entry(1, index, std::string(100, 'y')));
    Write(*log);
  }
  CHECK(log->HasPending());
  CHECK(log->TakeJob(true) == nullptr);
  prepare->Run();
  REQUIRE(log->CompletePrepare(std::move(prepare)));
  REQUIRE(Write(*log));
  CHECK_FALSE(log->HasPending());
  CHECK(Segments(disk) == 2);
  log = Open(disk);
  CHECK(log->Last(0).index == index - 1);
}

TEST_CASE("shared log: no space for a segment to prepare is not the end") {
  sim::SimulatedDisk disk;
  auto log = Open(disk);
  Fill(*log, 0, 1, 100);
  disk.set_fault([](std::string_view operation, const std::string&) {
    return operation == "create" ? std::optional(storage::Error{storage::Code::kNoSpace, "full"})
                                 : std::nullopt;
  });
  auto prepare = log->TakePrepareJob();
  prepare->Run();
  CHECK(log->CompletePrepare(std::move(prepare)).error().code == storage::Code::kNoSpace);

  // Records for the new segment wait for it, while earlier ones are written.
  raft::Index index = 100;
  do {
    Append(*log, 0, Entry(1, ++index, std::string(100, 'x')));
    if (auto job = log->TakeJob(true)) {
      job->Run();
      REQUIRE(log->Complete(std::move(job)));
    }
  } while (!log->HasPending());
  REQUIRE(index < 1000);
  CHECK_FALSE(log->error());

  disk.set_fault(nullptr);
  prepare = log->TakePrepareJob();
  REQUIRE(prepare != nullptr);
  prepare->Run();
  REQUIRE(log->CompletePrepare(std::move(prepare)));
  REQUIRE(Write(*log));
  CHECK_FALSE(log->HasPending());
  CHECK(Open(disk)->Last(0).index == index);
}

TEST_CASE("shared log: after a failed write or sync it accepts nothing any more") {
  for (const std::string failing : {"write", "sync"}) {
    CAPTURE(failing);
    sim::SimulatedDisk disk;
    auto log = Open(disk);
    Fill(*log, 0, 1, 3);
    const uint64_t durable = log->durable_sequence();
    disk.set_fault([&](std::string_view operation, const std::string&) {
      return operation == failing ? std::optional(storage::Error{storage::Code::kIo, "EIO"})
                                  : std::nullopt;
    });
    Append(*log, 0, Entry(1, 4, "lost"));
    CHECK_FALSE(Write(*log));
    disk.set_fault(nullptr);  // The next sync would succeed; that proves nothing.
    const uint64_t later = Append(*log, 0, Entry(1, 5, "later"));
    CHECK_FALSE(log->HasPending());
    CHECK(log->TakeJob(true) == nullptr);
    CHECK(log->durable_sequence() == durable);
    CHECK(later > durable);
    REQUIRE(log->error());
    CHECK(log->error()->code == storage::Code::kIo);
  }
}

TEST_CASE("shared log: no space when a segment is needed is told as such, and is not the end") {
  sim::SimulatedDisk disk;
  auto log = Open(disk);
  disk.set_fault([](std::string_view operation, const std::string&) {
    return operation == "create" ? std::optional(storage::Error{storage::Code::kNoSpace, "full"})
                                 : std::nullopt;
  });
  raft::Index last = 0;
  storage::Status status;
  while (status && last < 1000) {
    Append(*log, 0, Entry(1, ++last, std::string(100, 'x')));
    auto job = log->TakeJob(true);
    job->Run();
    status = log->Complete(std::move(job));
  }
  REQUIRE_FALSE(status);
  CHECK(status.error().code == storage::Code::kNoSpace);
  CHECK_FALSE(log->error());
  CHECK(log->TakeJob(true) == nullptr);  // Not before there is a segment to write to.
  CHECK(log->Read(0, last, 1000).size() == 1);

  disk.set_fault(nullptr);
  auto prepare = log->TakePrepareJob();
  REQUIRE(prepare != nullptr);
  prepare->Run();
  REQUIRE(log->CompletePrepare(std::move(prepare)));
  REQUIRE(Write(*log));
  CHECK(log->durable_sequence() == log->last_sequence());
  CHECK(Open(disk)->Last(0).index == last);
}

TEST_CASE("shared log: no space within a segment is not the end either") {
  for (const bool rotates : {false, true}) {
    CAPTURE(rotates);
    sim::SimulatedDisk disk;
    auto log = Open(disk);
    Fill(*log, 0, 1, 100);
    auto prepare = log->TakePrepareJob();
    prepare->Run();
    REQUIRE(log->CompletePrepare(std::move(prepare)));
    raft::Index last = 100;
    do {
      Append(*log, 0, Entry(1, ++last, std::string(1000, 'y')));
    } while (rotates && last < 130);
    disk.faults().no_space_to_write = true;
    for (int i = 0; i < 3; ++i) {
      auto job = log->TakeJob(true);
      REQUIRE(job != nullptr);
      job->Run();
      CHECK(log->Complete(std::move(job)).error().code == storage::Code::kNoSpace);
      CHECK(log->Read(0, last, 2000).size() == 1);
      Append(*log, 0, Entry(1, ++last, "while it is full"));
    }
    disk.faults().no_space_to_write = false;
    REQUIRE(Write(*log));
    CHECK_FALSE(log->HasPending());
    CHECK(log->durable_sequence() == log->last_sequence());
    disk.Crash();
    log = Open(disk);
    CHECK(log->damage().empty());
    CHECK(log->Last(0).index == last);
    CHECK(log->Read(0, 1, SIZE_MAX).size() == last);
  }
}

TEST_CASE("shared log: a start on a full disk waits for space, and loses nothing") {
  sim::SimulatedDisk disk;
  raft::Index last = 0;
  {
    auto log = Open(disk);
    while (disk.Bytes(disk.Paths()[0]).find_last_not_of('\0') < kOptions.segment_bytes - 300) {
      Append(*log, 0, Entry(1, ++last, std::string(100, 'x')));
      REQUIRE(Write(*log));
      REQUIRE(Segments(disk) == 1);
    }
    for (PartitionId id = 1; id < 5; ++id) log->AppendHardState(id, {.term = 1, .voted_for = 1});
    REQUIRE(Write(*log));
  }
  disk.faults().no_space_to_create = true;
  auto log = Open(disk);
  CHECK(log->HasPending());
  CHECK(log->TakeJob(true) == nullptr);
  Append(*log, 0, Entry(1, ++last, "later"));
  disk.faults().no_space_to_create = false;
  auto prepare = log->TakePrepareJob();
  REQUIRE(prepare != nullptr);
  prepare->Run();
  REQUIRE(log->CompletePrepare(std::move(prepare)));
  REQUIRE(Write(*log));
  log = Open(disk);
  CHECK(log->Last(0).index == last);
  CHECK(log->damage().empty());
}

TEST_CASE("shared log: damage to synced entries concerns only their partition") {
  sim::SimulatedDisk disk;
  {
    auto log = Open(disk);
    for (raft::Index index = 1; index <= 10; ++index) {
      for (PartitionId partition = 0; partition < 3; ++partition) {
        Append(
            *log, partition,
            Entry(1, index, "p" + std::to_string(partition) + "i" + std::to_string(index) + ";"));
      }
      REQUIRE(Write(*log));
    }
  }
  DamageEntry(disk, "p1i5;");
  for (int start = 0; start < 3; ++start) {  // The state persists across restarts.
    auto log = Open(disk);
    auto recovered = log->TakeRecovered();
    CHECK(log->damage().size() == 1);
    CHECK(recovered[1].corrupt);
    for (const PartitionId sound : {0u, 2u}) {
      CHECK_FALSE(recovered[sound].corrupt);
      CHECK(recovered[sound].last.index == 10);
      CHECK(log->Read(sound, 1, 1000).size() == 10);
    }
  }
  {
    auto log = Open(disk);
    log->AppendHardState(1, {.term = 3});
    log->Reset(1, {.term = 1, .index = 50});
    REQUIRE(Write(*log));
  }
  auto recovered = Open(disk)->TakeRecovered();
  CHECK_FALSE(recovered[1].corrupt);
  CHECK(recovered[1].start.index == 50);
}

TEST_CASE(
    "shared log: a partition that shows no more after damage cannot prove that it lost nothing") {
  sim::SimulatedDisk disk;
  {
    auto log = Open(disk);
    Append(*log, 0, Entry(1, 1, "quiet"));
    Append(*log, 1, Entry(1, 1, "victim"));
    REQUIRE(Write(*log));
    Append(*log, 1, Entry(1, 2, "after"));
    REQUIRE(Write(*log));
    Append(*log, 1, Entry(1, 3, "after"));
    REQUIRE(Write(*log));
  }
  DamageEntry(disk, "victim");
  auto recovered = Open(disk)->TakeRecovered();
  CHECK(recovered[1].corrupt);
  CHECK(recovered[0].corrupt);
}

// Only the torn first batch of the next segment proves that batch 2 was durable. The start that
// reads this proof must preserve it for later starts.
TEST_CASE("shared log: damage that only a torn write speaks of is found again at the next start") {
  sim::SimulatedDisk disk;
  {
    const auto log = Open(disk);
    Fill(*log, 1, 1, 1);
    for (const auto& [index, text] : {std::pair{2, "second"}, std::pair{3, "third"}}) {
      Append(*log, 1, Entry(1, index, text + std::string(20000, 'x')));
      REQUIRE(Write(*log));
    }
  }
  REQUIRE(Segments(disk) == 2);
  const std::string path = storage::SegmentPath(kOptions.directory, 1);
  std::string bytes = disk.Bytes(path);
  bytes[bytes.find("second") - storage::kRecordHeaderBytes - 1] ^= 4;  // The batch's header.
  disk.SetBytes(path, bytes);
  DamageEntry(disk, "third");

  for (int start = 1; start <= 3; ++start) {
    CAPTURE(start);
    CHECK(Open(disk)->TakeRecovered().at(1).corrupt);
  }
}

TEST_CASE("shared log: damage to a last write that a marker covers is no torn write") {
  for (const bool marked : {false, true}) {
    CAPTURE(marked);
    sim::SimulatedDisk disk;
    {
      auto log = Open(disk);
      Append(*log, 0, Entry(1, 1, "first"));
      REQUIRE(Write(*log));
      Append(*log, 0, Entry(1, 2, "second"));
      REQUIRE(Write(*log));
      if (marked) log->AppendSyncMarker();
      CHECK(log->HasPending() == marked);
      REQUIRE(Write(*log, false));
      log->AppendSyncMarker();
      if (marked) CHECK_FALSE(log->HasPending());  // One is enough.
    }
    DamageEntry(disk, "second");
    auto log = Open(disk);
    auto recovered = log->TakeRecovered();
    CHECK(recovered[0].corrupt == marked);
    if (!marked) CHECK(recovered[0].last.index == 1);
  }
}

TEST_CASE("shared log: a missing segment is corruption, whichever it is") {
  constexpr size_t kSegments = 8;
  for (size_t missing = 0; missing < kSegments; ++missing) {
    CAPTURE(missing);
    sim::SimulatedDisk disk;
    {
      auto log = Open(disk);
      Fill(*log, 0, 1, 1000);
    }
    REQUIRE(Segments(disk) == kSegments);
    REQUIRE(disk.Remove(disk.Paths()[missing]));
    for (int start = 0; start < 3; ++start) {
      CAPTURE(start);
      auto log = Open(disk);
      CHECK(log->TakeRecovered()[0].corrupt);
      CHECK((start > 0 || !log->damage().empty()));
      // The segments after the first name all partitions.
      CHECK(log->lost_partitions() == (missing > 0));
    }
    auto log = Open(disk);
    log->Reset(0, {.term = 3, .index = 2000}, {.term = 3});
    REQUIRE(Write(*log));
    log->ForgetLost();
    REQUIRE(Write(*log));
    log = Open(disk);
    CHECK_FALSE(log->lost_partitions());
    CHECK_FALSE(log->TakeRecovered()[0].corrupt);
    CHECK(log->Last(0) == raft::Position{.term = 3, .index = 2000});
    Fill(*log, 0, 2001, 2400);  // Missing segments do not block the removal of others.
    log->Release(0, 2400);
    REQUIRE(Write(*log));
    for (int i = 0; i < 3; ++i) {
      for (const std::string& path : log->TakeObsoleteSegments()) (void)disk.Remove(path);
    }
    CHECK(Segments(disk) <= 3);
    CHECK(Open(disk)->damage().empty());
  }
}

TEST_CASE("shared log: without the tail mark any partition may be lost") {
  sim::SimulatedDisk disk;
  {
    auto log = Open(disk);
    Fill(*log, 0, 1, 1000);
  }
  REQUIRE(disk.Paths().back().ends_with("/tail"));
  REQUIRE(disk.Remove(disk.Paths().back()));
  REQUIRE(disk.Remove(disk.Paths().back()));  // And the newest segment.
  SUBCASE("at once") {}
  SUBCASE("also after a start that failed once it had made the file of the mark") {
    REQUIRE(storage::TailMark::Open(disk, kOptions.directory, 0));
  }
  auto log = Open(disk);
  CHECK(log->TakeRecovered()[0].corrupt);
  CHECK(log->lost_partitions());
}

TEST_CASE("shared log: a log that is not there at all is missed, if it should be") {
  sim::SimulatedDisk disk;
  SharedLog::Options options = kOptions;
  options.must_exist = true;
  CHECK(Open(disk, options)->lost_partitions());
  CHECK(Open(disk)->lost_partitions());  // The loss is remembered.
}

TEST_CASE("shared log: one that was discarded is new, and remembers that partitions were lost") {
  uint64_t cut = 0;
  for (uint64_t crash_after = 0; crash_after < 20; ++crash_after) {
    CAPTURE(crash_after);
    sim::SimulatedDisk disk(crash_after + 1);
    {
      auto log = Open(disk);
      Fill(*log, 0, 1, 300);
      log->Release(0, 300);  // The newest segment alone would look like a complete log.
      log->AppendHardState(1, {.term = 7, .voted_for = 2});
      REQUIRE(Write(*log));
      disk.faults().sync_errors = 1;
      Append(*log, 1, Entry(7, 1, "x"));
      REQUIRE_FALSE(Write(*log));
    }
    disk.LosePowerAfter(crash_after);
    const auto discarded = SharedLog::Discard(disk, kOptions);
    CHECK(discarded.has_value() == !disk.power_is_off());
    auto first = SharedLog::Open(disk, kOptions, nullptr);
    CHECK(first.has_value() == !disk.power_is_off());
    disk.LosePowerAfter(0);
    if (disk.power_is_off()) {
      ++cut;
      disk.Crash();
      if (!discarded) {  // Open either reports the loss or finds the log unchanged.
        auto left = Open(disk);
        auto recovered = left->TakeRecovered();
        const bool is_told = !recovered.contains(1) || recovered[1].corrupt;
        const bool whole = left->damage().empty() && recovered[1].hard_state.term == 7;
        CHECK((whole || (left->lost_partitions() && is_told)));
        left.reset();
        REQUIRE(SharedLog::Discard(disk, kOptions));
      }
    }
    first = SharedLog::Open(disk, kOptions, nullptr);
    REQUIRE(first);
    CHECK((*first)->lost_partitions());
    for (const auto& [id, recovered] : (*first)->TakeRecovered()) CHECK(recovered.corrupt);
    (*first)->Reset(1, {.term = 8, .index = 10}, {.term = 8});
    REQUIRE(Write(**first));
    auto log = Open(disk);
    CHECK(log->lost_partitions());  // Partition 0 is not reset yet.
    CHECK(log->TakeRecovered().size() == 1);
    CHECK_FALSE(log->TakeRecovered()[1].corrupt);
    CHECK(log->TakeRecovered()[1].hard_state == raft::HardState{.term = 8});
  }
  CHECK(cut >= 5);
}

TEST_CASE("shared log: what a failed sync kept from the disk is not taken for durable later") {
  uint64_t dropped = 0;
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    sim::SimulatedDisk disk(seed);
    {
      auto log = Open(disk);
      Fill(*log, 0, 1, 3);
      disk.faults().sync_errors = 1;
      Append(*log, 0, Entry(1, 4, "seen, and not on disk"));
      REQUIRE_FALSE(Write(*log));
    }
    dropped += disk.counts().syncs_dropped;
    // The process ends, and the next one reads from the page cache.
    raft::Index last = 0;
    {
      auto log = Open(disk);
      last = log->Last(0).index;
      CHECK(last == 4);
      CHECK_FALSE(log->TakeRecovered()[0].corrupt);
    }
    disk.Crash();
    CHECK(Open(disk)->Last(0).index == last);
  }
  CHECK(dropped > 0);
}

TEST_CASE("shared log: an unreadable sector is damage, not the end, and not an error") {
  uint64_t sound = 0;
  uint64_t corrupt = 0;
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    sim::SimulatedDisk disk(seed);
    {
      auto log = Open(disk);
      for (raft::Index index = 1; index <= 60; ++index) {
        Append(*log, static_cast<PartitionId>(index % 2), Entry(1, (index + 1) / 2, "entry"));
        REQUIRE(Write(*log));
      }
    }
    if (!disk.LoseSector(".dat")) continue;
    auto log = Open(disk);
    auto recovered = log->TakeRecovered();
    for (PartitionId id = 0; id < 2; ++id) {
      if (recovered[id].corrupt) {
        ++corrupt;
        CHECK_FALSE(log->damage().empty());
        continue;
      }
      ++sound;
      CHECK(recovered[id].last.index == 30);
      CHECK(log->Read(id, 1, SIZE_MAX).size() == 30);
    }
  }
  CHECK(sound > 0);  // One that held nothing but zeros.
  CHECK(corrupt > 0);
}

TEST_CASE("shared log: a segment cut short or with a damaged header is corruption") {
  sim::SimulatedDisk disk;
  {
    auto log = Open(disk);
    Fill(*log, 0, 1, 100);
  }
  const std::string path = disk.Paths()[0];
  const std::string good = disk.Bytes(path);
  disk.SetBytes(path, good.substr(0, 10000));
  CHECK(Open(disk)->TakeRecovered()[0].corrupt);

  std::string bad = good;
  bad[20] = 'x';
  disk.SetBytes(path, bad);
  auto log = Open(disk);
  CHECK(log->damage().size() == 1);
}

TEST_CASE("shared log: a foreign, misplaced or newer segment is refused") {
  sim::SimulatedDisk disk;
  {
    auto log = Open(disk);
    Fill(*log, 0, 1, 10);
  }
  auto refused = [&](const SharedLog::Options& options) {
    auto log = SharedLog::Open(disk, options, nullptr);
    return !log && log.error().code == storage::Code::kInvalid;
  };
  SharedLog::Options options = kOptions;
  options.cluster_id = "cluster-b";
  CHECK(refused(options));
  options = kOptions;
  options.node_id = "node-b";
  CHECK(refused(options));
  options = kOptions;
  options.shard = 1;
  CHECK(refused(options));

  const std::string path = disk.Paths()[0];
  REQUIRE(disk.Rename(path, kOptions.directory + "/00000000000000000002.dat"));
  CHECK(refused(kOptions));
}

TEST_CASE("shared log: a zero-filled or unfinished segment at the end holds nothing") {
  sim::SimulatedDisk disk;
  {
    auto log = Open(disk);
    Fill(*log, 0, 1, 100);
    auto prepare = log->TakePrepareJob();
    prepare->Run();  // And the process ends before it is used.
    REQUIRE(disk.CreatePreallocated(kOptions.directory + "/00000000000000000003.dat.tmp", 100));
  }
  auto log = Open(disk);
  CHECK(log->TakeRecovered()[0].last.index == 100);
  CHECK_FALSE(log->TakeRecovered()[0].corrupt);
  CHECK(Segments(disk) == 1);
}

TEST_CASE("shared log: an entry damaged on disk is not given out") {
  sim::SimulatedDisk disk;
  auto log = Open(disk);
  Append(*log, 0, Entry(1, 1, "good"));
  Append(*log, 0, Entry(1, 2, "evil"));
  REQUIRE(Write(*log));
  DamageEntry(disk, "evil");
  CHECK(log->Read(0, 1, 1000).size() == 1);
  CHECK(log->read_error()->code == storage::Code::kCorrupt);
  CHECK(log->Read(0, 2, 1000).empty());
}

TEST_CASE("shared log: a worker writes to real files while the shard appends and reads") {
  const std::string directory =
      std::filesystem::temp_directory_path() / ("loom-log-" + std::to_string(getpid()));
  storage::Disk& disk = storage::SystemDisk();
  SharedLog::Options options = kOptions;
  options.directory = directory + "/wal/shard-000";
  options.segment_bytes = 64 << 10;
  raft::Index last = 0;
  {
    auto opened = SharedLog::Open(disk, options, nullptr);
    REQUIRE(opened);
    SharedLog& log = **opened;
    for (int turn = 0; turn < 60; ++turn) {
      Append(log, 0, Entry(1, ++last, std::string(1000, 'a')));
      auto job = log.TakeJob(true);
      auto prepare = log.TakePrepareJob();
      std::thread worker([&] {
        if (job) job->Run();
        if (prepare) prepare->Run();
      });
      for (int i = 0; i < 3; ++i) {
        Append(log, 0, Entry(1, ++last, std::string(1000, 'b')));
        CHECK(log.Read(0, last - 1, 10000).size() == 2);
      }
      if (turn % 10 == 9) log.Release(0, last - 5);
      worker.join();
      if (job) REQUIRE(log.Complete(std::move(job)));
      if (prepare) REQUIRE(log.CompletePrepare(std::move(prepare)));
      for (const std::string& path : log.TakeObsoleteSegments()) REQUIRE(disk.Remove(path));
    }
    REQUIRE(Write(log));
  }
  auto log = SharedLog::Open(disk, options, nullptr);
  REQUIRE(log);
  CHECK((*log)->Last(0).index == last);
  CHECK(disk.List(options.directory)->size() <= 3);
  std::filesystem::remove_all(directory);
}

TEST_CASE("shared log: a payload that it shares reads the same before and after its write") {
  sim::SimulatedDisk disk(1);
  auto log = Open(disk);
  const std::string payloads[] = {"small", std::string(9001, 'a'), std::string(9002, 'b'), "last"};
  raft::Index index = 0;
  for (const std::string& payload : payloads) Append(*log, 0, Entry(1, ++index, payload));
  for (const bool is_written : {false, true}) {
    CAPTURE(is_written);
    const std::vector<raft::Entry> read = log->Read(0, 1, SIZE_MAX);
    REQUIRE(read.size() == std::size(payloads));
    for (size_t i = 0; i < read.size(); ++i) CHECK(*read[i].payload == payloads[i]);
    REQUIRE(Write(*log));
    log.reset();
    log = Open(disk);
  }
}
