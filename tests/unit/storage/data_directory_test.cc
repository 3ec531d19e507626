#include "storage/disk/data_directory.h"

#include <doctest/doctest.h>
#include <xxhash.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "tests/simulation/random.h"
#include "tests/simulation/simulated_disk.h"
#include "tests/unit/storage/temporary_directory.h"

namespace {

using storage::Code;
using storage::DataDirectory;
using storage::NodeMeta;

struct DirectoryFixture {
  TemporaryDirectory temporary;
  std::string path = temporary.path() + "/some/data";
  storage::Disk& disk = storage::SystemDisk();

  auto Open(const std::string& boot_id = "boot-1", uint32_t logs = 4,
            storage::Keeps keeps = storage::Keeps::kLater) {
    return DataDirectory::Open(disk,
                               {.path = path, .logs = logs, .boot_id = boot_id, .keeps = keeps});
  }
  void WriteMeta(const std::string& text) {
    std::filesystem::create_directories(path);
    std::ofstream(path + "/node.meta") << text;
  }
};

std::string WithChecksum(const std::string& body) {
  char digits[17];
  std::snprintf(digits, sizeof(digits), "%016llx",
                static_cast<unsigned long long>(XXH3_64bits(body.data(), body.size())));
  return body + "checksum=" + digits + "\n";
}

}  // namespace

TEST_CASE_FIXTURE(DirectoryFixture, "data directory: a new one draws an id and keeps it") {
  std::string id;
  {
    auto directory = Open();
    REQUIRE(directory);
    CHECK((*directory)->is_new());
    id = (*directory)->meta().node_id;
    CHECK(id.size() == 40);
    CHECK(id.find_first_not_of("0123456789abcdef") == std::string::npos);
    CHECK((*directory)->meta().starts == 1);
    CHECK((*directory)->WalDirectory(3) == path + "/wal/shard-003");
  }
  auto directory = Open("boot-1", 9);
  REQUIRE(directory);
  CHECK_FALSE((*directory)->is_new());
  CHECK((*directory)->meta().node_id == id);
  CHECK((*directory)->meta().logs == 4);  // Not 9: that is for new directories.
  CHECK((*directory)->meta().starts == 2);
}

TEST_CASE_FIXTURE(DirectoryFixture, "data directory: one that can be written needs its lock") {
  std::filesystem::create_directories(path);
  // Simulates another user's lock file, which cannot be opened either.
  std::filesystem::create_symlink(temporary.path() + "/missing/file", path + "/LOCK");
  CHECK_FALSE(Open());
}

TEST_CASE_FIXTURE(DirectoryFixture, "data directory: what was saved is there after a start") {
  NodeMeta meta;
  {
    auto directory = Open();
    meta = (*directory)->meta();
    meta.cluster_id = "abcd";
    meta.cluster = std::string("any\nbytes\0=\xff", 12);
    REQUIRE((*directory)->Save(meta));
  }
  auto directory = Open();
  CHECK((*directory)->meta().cluster_id == "abcd");
  CHECK((*directory)->meta().cluster == meta.cluster);
}

TEST_CASE("data directory: a power loss amid a save leaves the old facts or the new ones") {
  for (const uint64_t seed : sim::Seeds(20)) {
    CAPTURE(seed);
    const TemporaryDirectory temporary;  // For the lock.
    sim::SimulatedDisk disk(seed);
    const auto open = [&] {
      return DataDirectory::Open(disk, {.path = temporary.path(), .boot_id = "boot"});
    };
    auto directory = open();
    REQUIRE(directory);
    NodeMeta meta = (*directory)->meta();
    meta.cluster = "old";
    REQUIRE((*directory)->Save(meta));
    disk.LosePowerAfter(1 + seed % 8);
    meta.cluster = std::string(3000, 'n');
    const bool saved = (*directory)->Save(meta).has_value();
    directory->reset();
    disk.Crash();
    directory = open();
    REQUIRE(directory);
    const std::string& found = (*directory)->meta().cluster;
    CHECK((found == meta.cluster || (!saved && found == "old")));
  }
}

TEST_CASE_FIXTURE(DirectoryFixture,
                  "data directory: which replicas live here is there after a start") {
  using State = storage::ReplicaRecord::State;
  const std::vector<storage::ReplicaRecord> replicas = {
      {.partition = 0,
       .generation = 0,
       .state = State::kLive,
       .founders = {1 << 16, ~uint64_t{0xffff}}},
      {.partition = 16384, .generation = 65535, .state = State::kLost, .founders = {}}};
  {
    auto directory = Open();
    NodeMeta meta = (*directory)->meta();
    meta.replicas = replicas;
    REQUIRE((*directory)->Save(meta));
  }
  auto directory = Open();
  REQUIRE(directory);
  CHECK((*directory)->meta().replicas == replicas);
}

TEST_CASE(
    "data directory: a replica's line that is not well formed is damage, not another replica") {
  NodeMeta meta;
  meta.node_id = std::string(40, 'a');
  using State = storage::ReplicaRecord::State;
  meta.replicas = {
      {.partition = 7, .generation = 2, .state = State::kLive, .founders = {0xab0000}}};
  const std::string sound = storage::EncodeNodeMeta(meta);
  const std::string line = "replica=7.2 live ab0000,\n";
  REQUIRE(sound.find(line) != std::string::npos);
  CHECK(storage::DecodeNodeMeta(sound)->replicas == meta.replicas);
  for (const std::string broken :
       {"replica=7 live \n", "replica=7.2 dead \n", "replica=7.65536 live \n",
        "replica=7.2 live ab0000\n", "replica=7.2 live x,\n", "replica=\n", "replica=7.2 live\n"}) {
    CAPTURE(broken);
    meta.replicas.clear();
    std::string text = storage::EncodeNodeMeta(meta);
    text = text.substr(0, text.rfind("checksum=")) + broken;
    CHECK_FALSE(storage::DecodeNodeMeta(WithChecksum(text)));
  }
}

TEST_CASE_FIXTURE(DirectoryFixture,
                  "data directory: a second user is refused, and told which directory") {
  auto first = Open();
  REQUIRE(first);
  auto second = Open();
  REQUIRE_FALSE(second);
  CHECK(second.error().code == Code::kInvalid);
  CHECK(second.error().what == "the data directory " + path + " is in use by another process");
  first->reset();
  CHECK(Open());
}

TEST_CASE_FIXTURE(DirectoryFixture, "data directory: unsynced data is lost only with the machine") {
  const auto lost_at = [&](const std::string& boot_id) {
    return (*Open(boot_id))->meta().may_have_lost;
  };
  CHECK_FALSE(lost_at("boot-1"));
  CHECK_FALSE(lost_at("boot-1"));  // The process was killed without a reboot.
  CHECK(lost_at("boot-2"));
  CHECK(lost_at("boot-2"));  // It is not forgotten by the next start.
  REQUIRE((*Open("boot-2"))->MarkComplete());
  CHECK_FALSE(lost_at("boot-2"));
  REQUIRE((*Open("boot-2"))->MarkCleanShutdown());
  CHECK_FALSE(lost_at("boot-3"));
  CHECK(lost_at(""));
  REQUIRE((*Open(""))->MarkComplete());
  CHECK(lost_at(""));  // Two unknown boots are not the same one.
}

TEST_CASE_FIXTURE(DirectoryFixture,
                  "data directory: what may be lost depends on how the last process ran") {
  using storage::Keeps;
  const auto lost_at = [&](const std::string& boot_id, Keeps keeps) {
    return (*Open(boot_id, 4, keeps))->meta().may_have_lost;
  };
  CHECK_FALSE(lost_at("boot-1", Keeps::kAlways));
  CHECK_FALSE(lost_at("boot-2", Keeps::kLater));  // The previous run used kAlways.
  CHECK(lost_at("boot-3", Keeps::kAlways));       // The previous run used kLater.
  REQUIRE((*Open("boot-3", 4, Keeps::kNothing))->MarkComplete());
  REQUIRE((*Open("boot-3", 4, Keeps::kNothing))->MarkCleanShutdown());
  CHECK(lost_at("boot-3", Keeps::kAlways));  // Neither boot nor shutdown matters then.
}

TEST_CASE_FIXTURE(DirectoryFixture,
                  "data directory: a foreign, newer or damaged meta file is refused") {
  REQUIRE(Open());
  std::string good;
  std::getline(std::ifstream(path + "/node.meta"), good, '\0');

  WriteMeta("something else\n");
  CHECK(Open().error().code == Code::kInvalid);
  WriteMeta("");
  CHECK(Open().error().code == Code::kInvalid);
  WriteMeta("loomcache-node-meta 3\nwhatever\n");
  CHECK(Open().error().code == Code::kInvalid);
  CHECK(Open().error().what.find(path + "/node.meta has a format") == 0);
  std::string bad = good;
  bad[bad.find("logs=") + 5] = '9';
  WriteMeta(bad);
  CHECK(Open().error().code == Code::kCorrupt);
  WriteMeta(good.substr(0, good.size() - 5));
  CHECK(Open().error().code == Code::kCorrupt);
  WriteMeta(good);
  CHECK(Open());
}

TEST_CASE_FIXTURE(DirectoryFixture,
                  "data directory: failed logs are remembered, and older files have none") {
  {
    auto directory = Open();
    REQUIRE((*directory)->MarkLogFailed(3));
    REQUIRE((*directory)->MarkLogFailed(1));
    REQUIRE((*directory)->MarkLogsMade({0, 1}));
    REQUIRE((*directory)->MarkLogsMade({1, 2}));
  }
  CHECK((*Open())->meta().failed_logs == std::set<uint32_t>{1, 3});
  REQUIRE((*Open())->MarkLogReplaced(3));
  CHECK((*Open())->meta().failed_logs == std::set<uint32_t>{1});
  CHECK((*Open())->meta().made_logs == std::set<uint32_t>{0, 1, 2});

  NodeMeta meta;
  meta.node_id = std::string(40, 'a');
  const std::string text = storage::EncodeNodeMeta(meta);
  const size_t later = text.find("made_logs=");
  CHECK(*storage::DecodeNodeMeta(WithChecksum(text.substr(0, later))) == meta);
  for (const std::string list : {"x", ",1", "1,x", "1 2", "99999999999"}) {
    CAPTURE(list);
    for (const std::string& lines :
         {"made_logs=1\nfailed_logs=" + list + "\n", "made_logs=" + list + "\nfailed_logs=1\n"}) {
      const auto decoded = storage::DecodeNodeMeta(WithChecksum(text.substr(0, later) + lines));
      REQUIRE_FALSE(decoded);
      CHECK(decoded.error().code == Code::kCorrupt);
    }
  }
}

TEST_CASE_FIXTURE(DirectoryFixture,
                  "data directory: an election timeout is remembered, and may be unknown") {
  {
    auto directory = Open();
    NodeMeta meta = (*directory)->meta();
    CHECK(meta.election_timeout_ms == 0);
    meta.election_timeout_ms = 2000;
    REQUIRE((*directory)->Save(meta));
  }
  CHECK((*Open())->meta().election_timeout_ms == 2000);

  NodeMeta meta;
  meta.node_id = std::string(40, 'a');
  const std::string text = storage::EncodeNodeMeta(meta);
  const size_t later = text.find("election_timeout_ms=");
  CHECK(*storage::DecodeNodeMeta(WithChecksum(text.substr(0, later))) == meta);
  for (const std::string line :
       {"election_timeout_ms=\n", "election_timeout_ms=-1\n", "more=1\n"}) {
    CAPTURE(line);
    CHECK_FALSE(storage::DecodeNodeMeta(WithChecksum(text.substr(0, later) + line)));
  }
}

TEST_CASE_FIXTURE(DirectoryFixture,
                  "data directory: logs without a meta file are not taken for a new node") {
  std::filesystem::create_directories(path + "/wal/shard-000");
  CHECK(Open().error().code == Code::kInvalid);
}
