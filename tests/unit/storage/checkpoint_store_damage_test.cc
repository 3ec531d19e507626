// Tests the checkpoint store with damaged files of a real RocksDB.
#include <doctest/doctest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <random>
#include <set>

#include "storage/checkpoint/checkpoint_store.h"

namespace {

using storage::CheckpointInfo;
using storage::CheckpointStore;
using storage::Code;
using storage::PartitionId;
using Kind = storage::CheckpointStore::Kind;

constexpr PartitionId kPartitions = 3;
constexpr uint64_t kRows = 3000;

class Directory {
 public:
  Directory() {
    std::string pattern = std::filesystem::temp_directory_path() / "loom-damage-XXXXXX";
    path_ = std::string(mkdtemp(pattern.data())) + "/checkpoints";
  }
  ~Directory() { std::filesystem::remove_all(std::filesystem::path(path_).parent_path()); }
  const std::string& path() const { return path_; }

  std::set<std::string> Files(const std::string& part) const {
    std::set<std::string> names;
    for (const auto& entry : std::filesystem::directory_iterator(path_)) {
      const std::string name = entry.path().filename();
      if (name.find(part) != std::string::npos) names.insert(name);
    }
    return names;
  }
  std::string PathOf(const std::string& name) const { return path_ + "/" + name; }

 private:
  std::string path_;
};

void WriteCheckpoint(CheckpointStore& store, PartitionId partition, Kind kind, raft::Index index) {
  auto writer = store.NewWriter(partition, kind);
  REQUIRE(writer);
  for (uint64_t i = 0; i < kRows; ++i) {
    const std::string value = "value " + std::to_string(i) + " of " + std::to_string(index);
    REQUIRE((*writer)->Put({.hash = i << 32, .database = 0, .key = "k", .value = value}));
  }
  CheckpointInfo info;
  info.snapshot.last = {.term = 3, .index = index};
  info.keys = kRows;
  REQUIRE((*writer)->Finish(info));
  const storage::Status ingested = (*writer)->Ingest();
  if (!ingested) FAIL(ingested.error().what);
}

// Returns the file of each partition.
std::map<PartitionId, std::string> WriteAll(const Directory& directory) {
  std::map<PartitionId, std::string> files;
  auto store = CheckpointStore::Open(directory.path());
  REQUIRE(store);
  std::set<std::string> seen;
  for (PartitionId id = 0; id < kPartitions; ++id) {
    WriteCheckpoint(**store, id, Kind::kFull, 100 + id);
    for (const std::string& name : directory.Files(".sst")) {
      if (seen.insert(name).second) files[id] = name;
    }
  }
  REQUIRE(files.size() == kPartitions);
  return files;
}

// Reads the partition's whole checkpoint and returns the first error.
std::optional<storage::Error> Check(CheckpointStore& store, PartitionId partition) {
  auto reader = store.NewReader(partition);
  if (!reader) return reader.error();
  CHECK((*reader)->info().snapshot.last.index == 100 + partition);
  for (uint64_t rows = 0;; ++rows) {
    const auto row = (*reader)->Next();
    if (!row) return row.error();
    if (!*row) {
      CHECK(rows == kRows);
      return std::nullopt;
    }
    CHECK((*row)->value ==
          "value " + std::to_string(rows) + " of " + std::to_string(100 + partition));
  }
}

void FlipByte(const std::string& path, std::mt19937_64& random) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  const auto at = static_cast<std::streamoff>(random() % std::filesystem::file_size(path));
  file.seekg(at);
  const int byte = file.get();
  file.seekp(at);
  file.put(static_cast<char>(byte ^ (1 << random() % 8)));
}

}  // namespace

TEST_CASE("checkpoint store: a file that is missing or cut costs its partition alone") {
  for (const bool missing : {true, false}) {
    CAPTURE(missing);
    Directory directory;
    const auto files = WriteAll(directory);
    const std::string path = directory.PathOf(files.at(1));
    if (missing) {
      std::filesystem::remove(path);
    } else {
      std::filesystem::resize_file(path, std::filesystem::file_size(path) / 2);
    }
    {
      auto store =
          CheckpointStore::OpenOrReplace(directory.path(), {.memory = base::kUnlimitedMemory});
      REQUIRE(store);
      CHECK_FALSE(store->replaced);
      CheckpointStore& found = *store->store;
      CHECK_FALSE(Check(found, 0));
      CHECK_FALSE(Check(found, 2));
      REQUIRE(Check(found, 1));
      CHECK(Check(found, 1)->code == Code::kCorrupt);
      CHECK(found.Info(1).error().code == Code::kCorrupt);
      CHECK(found.NewWriter(1, Kind::kIncremental).error().code == Code::kCorrupt);
      CHECK(found.Partitions() == std::vector<PartitionId>{0, 1, 2});
      REQUIRE(found.DropPartition(1));
      CHECK(found.Partitions() == std::vector<PartitionId>{0, 2});
      REQUIRE(found.Info(1));
      CHECK_FALSE(*found.Info(1));
      WriteCheckpoint(found, 1, Kind::kIncremental, 101);
      CHECK_FALSE(Check(found, 1));
    }
    auto store = CheckpointStore::Open(directory.path());
    REQUIRE(store);
    for (PartitionId id = 0; id < kPartitions; ++id) CHECK_FALSE(Check(**store, id));
  }
}

TEST_CASE("checkpoint store: a full checkpoint heals a partition whose file is missing") {
  Directory directory;
  const auto files = WriteAll(directory);
  std::filesystem::remove(directory.PathOf(files.at(1)));
  {
    auto store = CheckpointStore::Open(directory.path());
    REQUIRE(store);
    WriteCheckpoint(**store, 1, Kind::kFull, 101);
    CHECK_FALSE(Check(**store, 1));
  }
  auto store = CheckpointStore::Open(directory.path());
  REQUIRE(store);
  for (PartitionId id = 0; id < kPartitions; ++id) CHECK_FALSE(Check(**store, id));
}

TEST_CASE("checkpoint store: whichever byte of a file is wrong, it is never read as right") {
  uint64_t found = 0;
  std::mt19937_64 random(1);
  Directory directory;
  const auto files = WriteAll(directory);
  const std::string path = directory.PathOf(files.at(1));
  const std::string good = path + ".good";
  std::filesystem::copy_file(path, good);
  for (int i = 0; i < 60; ++i) {
    CAPTURE(i);
    std::filesystem::copy_file(good, path, std::filesystem::copy_options::overwrite_existing);
    FlipByte(path, random);
    auto store = CheckpointStore::OpenReadOnly(directory.path());
    if (!store) {
      ++found;
      CHECK(store.error().code == Code::kCorrupt);
      continue;
    }
    const auto error = Check(**store, 1);
    if (!error) continue;  // The byte was insignificant, or the data read was correct.
    ++found;
    CHECK(error->code != Code::kNotFound);
    CHECK_FALSE(Check(**store, 0));
    CHECK_FALSE(Check(**store, 2));
  }
  CHECK(found > 30);
}

TEST_CASE("checkpoint store: a database that is damaged as a whole is moved aside") {
  for (const std::string name : {"CURRENT", "MANIFEST", "both"}) {
    for (const bool missing : {true, false}) {
      CAPTURE(name);
      CAPTURE(missing);
      Directory directory;
      const auto files = WriteAll(directory);
      for (const std::string part : {"CURRENT", "MANIFEST"}) {
        if (name != part && name != "both") continue;
        for (const std::string& file : directory.Files(part)) {
          const std::string path = directory.PathOf(file);
          if (missing) {
            std::filesystem::remove(path);
          } else {
            std::ofstream(path, std::ios::binary) << "this is no such file\n";
          }
        }
      }
      auto opened =
          CheckpointStore::OpenOrReplace(directory.path(), {.memory = base::kUnlimitedMemory});
      if (!opened) FAIL(opened.error().what);
      REQUIRE(opened->replaced);
      CHECK(opened->replaced->code == Code::kCorrupt);
      CHECK(opened->store->Partitions().empty());
      WriteCheckpoint(*opened->store, 1, Kind::kFull, 101);
      CHECK_FALSE(Check(*opened->store, 1));
      CHECK(std::filesystem::exists(directory.path() + ".damaged/" + files.at(0)));
    }
  }
}
