// Checks that the simulated disk injects exactly the requested faults.
#include "tests/simulation/simulated_disk.h"

#include <doctest/doctest.h>

#include <functional>

namespace {

using sim::DiskFaults;
using sim::SimulatedDisk;
using storage::Code;

constexpr uint64_t kBytes = 64 << 10;

std::string ReadAll(SimulatedDisk& disk, const std::string& path) {
  auto file = disk.Open(path);
  REQUIRE(file);
  std::string bytes(*(*file)->Size(), '\0');
  const auto read = (*file)->ReadAt(0, bytes.data(), bytes.size());
  REQUIRE(read);
  return bytes.substr(0, *read);
}

std::unique_ptr<storage::File> Create(SimulatedDisk& disk, const std::string& path) {
  auto file = disk.CreatePreallocated(path, kBytes);
  REQUIRE(file);
  return std::move(*file);
}

}  // namespace

TEST_CASE("simulated disk: a crash keeps what was synced, and any part of what was not") {
  bool kept_all = false;
  bool kept_none = false;
  sim::DiskFaultCounts counts;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    SimulatedDisk disk(seed);
    auto file = Create(disk, "f");
    REQUIRE(file->WriteAt(0, std::string(10000, 'a')));
    REQUIRE(file->SyncData());
    REQUIRE(file->WriteAt(10000, std::string(10000, 'b')));
    REQUIRE(file->WriteAt(20000, std::string(10000, 'c')));
    disk.Crash();
    const std::string bytes = ReadAll(disk, "f");
    REQUIRE(bytes.substr(0, 10000) == std::string(10000, 'a'));
    REQUIRE(bytes.find_first_not_of(std::string("b\0", 2), 10000) >= 20000);
    REQUIRE(bytes.find_first_not_of('\0', 30000) == std::string::npos);
    const bool has_b = bytes.find('b') != std::string::npos;
    const bool has_c = bytes.find('c') != std::string::npos;
    kept_none = kept_none || (!has_b && !has_c);
    kept_all = kept_all || bytes.find('\0', 10000) == 30000;
    counts += disk.counts();
  }
  CHECK(kept_all);
  CHECK(kept_none);
  CHECK(counts.writes_lost > 0);
  CHECK(counts.writes_torn > 0);
  CHECK(counts.writes_reordered > 0);
  CHECK(counts.power_losses == 100);
}

TEST_CASE("simulated disk: what a failed sync dropped is read until a crash, and then is gone") {
  bool lost = false;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    for (const bool crash : {false, true}) {
      SimulatedDisk disk(seed);
      auto file = Create(disk, "f");
      REQUIRE(file->WriteAt(0, "first"));
      disk.faults().sync_errors = 1;
      const auto failed = file->SyncData();
      REQUIRE_FALSE(failed);
      CHECK(failed.error().code == Code::kIo);
      REQUIRE(file->SyncData());  // It falsely reports success.
      CHECK(ReadAll(disk, "f").starts_with("first"));
      crash ? disk.Crash() : disk.DropCaches();
      const bool is_there = ReadAll(disk, "f").starts_with("first");
      CHECK(is_there == (disk.counts().syncs_dropped == 0));
      lost = lost || !is_there;
    }
  }
  CHECK(lost);
}

TEST_CASE("simulated disk: errors come as often as asked for, and end") {
  SimulatedDisk disk;
  auto file = Create(disk, "f");
  disk.faults().write_errors = 2;
  CHECK_FALSE(file->WriteAt(0, "x"));
  CHECK_FALSE(file->WriteAt(0, "x"));
  CHECK(file->WriteAt(0, "x"));
  disk.faults().sync_errors = DiskFaults::kForEver;
  for (int i = 0; i < 10; ++i) CHECK_FALSE(file->SyncData());
  disk.faults() = {};
  CHECK(file->SyncData());

  disk.faults().no_space_to_create = true;
  CHECK(disk.CreatePreallocated("g", 1).error().code == Code::kNoSpace);
  CHECK(file->WriteAt(0, "x"));
  disk.faults().no_space_to_write = true;
  CHECK(file->WriteAt(0, "x").error().code == Code::kNoSpace);
  disk.faults() = {};
  CHECK(disk.CreatePreallocated("g", 1));
  CHECK(file->WriteAt(0, "x"));

  disk.faults().read_flip_ppm = 1'000'000;
  CHECK(ReadAll(disk, "f") != disk.Bytes("f"));
  disk.faults() = {};
  CHECK(ReadAll(disk, "f") == disk.Bytes("f"));

  const sim::DiskFaultCounts& counts = disk.counts();
  CHECK(counts.write_errors == 2);
  CHECK(counts.sync_errors == 10);
  CHECK(counts.no_space == 2);
  CHECK(counts.reads_flipped == 1);
}

TEST_CASE("simulated disk: power goes at the change that was asked for, and nothing works then") {
  for (uint64_t at = 1; at <= 6; ++at) {
    CAPTURE(at);
    SimulatedDisk disk(at);
    disk.LosePowerAfter(at);
    std::unique_ptr<storage::File> file;
    const std::vector<std::function<bool()>> changes = {
        [&] {
          auto created = disk.CreatePreallocated("a", 100);
          if (created) file = std::move(*created);
          return created.has_value();
        },
        [&] { return file->WriteAt(0, "x").has_value(); },
        [&] { return file->SyncData().has_value(); },
        [&] { return disk.Rename("a", "b").has_value(); },
        [&] { return disk.Remove("b").has_value(); },
        [&] { return disk.CreatePreallocated("c", 1).has_value(); },
    };
    for (uint64_t i = 1; i <= at; ++i) {
      CHECK_FALSE(disk.power_is_off());
      CHECK(changes[i - 1]() == (i < at));
    }
    CHECK(disk.power_is_off());
    CHECK_FALSE(disk.CreatePreallocated("d", 1));
    CHECK_FALSE(disk.List(""));
    disk.Crash();
    CHECK_FALSE(disk.power_is_off());
    CHECK(disk.CreatePreallocated("d", 1));
  }
}

TEST_CASE("simulated disk: damage hits what was synced, and spares the newest write if asked to") {
  SimulatedDisk disk(7);
  auto file = Create(disk, "log/1");
  REQUIRE(file->WriteAt(0, std::string(5000, 'a')));
  REQUIRE(file->SyncData());
  CHECK_FALSE(disk.FlipBit());  // There is only the newest.
  CHECK(disk.FlipBit("", /*newest_too=*/true));
  REQUIRE(file->WriteAt(5000, std::string(5000, 'b')));
  REQUIRE(file->SyncData());
  CHECK_FALSE(disk.FlipBit("other"));
  for (int i = 0; i < 20; ++i) CHECK(disk.FlipBit("log") == "log/1");
  const std::string bytes = ReadAll(disk, "log/1");
  CHECK(bytes.substr(0, 5000) != std::string(5000, 'a'));
  CHECK(bytes.substr(5000, 5000) == std::string(5000, 'b'));
  CHECK(bytes.find_first_not_of('\0', 10000) == std::string::npos);

  REQUIRE(disk.LoseSector());
  char byte = 0;
  size_t unreadable = 0;
  for (size_t i = 0; i < 10000; i += 512) unreadable += file->ReadAt(i, &byte, 1) ? 0 : 1;
  CHECK(unreadable == 1);
  REQUIRE(file->WriteAt(0, std::string(10000, 'c')));
  CHECK(ReadAll(disk, "log/1").starts_with(std::string(10000, 'c')));

  CHECK(disk.TruncateFile() == "log/1");
  CHECK(ReadAll(disk, "log/1").size() < kBytes);
  CHECK(disk.LoseFile() == "log/1");
  CHECK(disk.Paths().empty());
  CHECK_FALSE(disk.LoseFile());
}

TEST_CASE("simulated disk: a directory moves with its contents, and replaces only an empty one") {
  SimulatedDisk disk;
  Create(disk, "wal/a/1");
  Create(disk, "wal/ab/1");
  REQUIRE(disk.MakeDirectory("wal/a/sub"));
  CHECK_FALSE(disk.Rename("wal/a", "wal/ab"));
  REQUIRE(disk.MakeDirectory("wal/b"));
  REQUIRE(disk.Rename("wal/a", "wal/b"));
  CHECK(*disk.List("wal") == std::vector<std::string>{"ab", "b"});
  CHECK(*disk.List("wal/b") == std::vector<std::string>{"1", "sub"});
  CHECK_FALSE(disk.Exists("wal/a"));
}

TEST_CASE("simulated disk: a huge file holds only its writes, which links share across a crash") {
  SimulatedDisk disk;
  const auto file = disk.CreatePreallocated("a", uint64_t{1} << 39).value();
  REQUIRE(file->WriteAt(kBytes - 2, "abcd"));
  REQUIRE(file->SyncData());
  CHECK(disk.counts().bytes_written == 4);
  REQUIRE(disk.Link("a", "b"));
  disk.Crash();
  REQUIRE(disk.Truncate("a", kBytes + 1));
  REQUIRE(disk.Truncate("a", kBytes + 2));
  CHECK(*disk.ReadAll("b") == std::string(kBytes - 2, '\0') + "abc" + '\0');
}
