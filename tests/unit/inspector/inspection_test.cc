// Runs tools/inspect's analysis on real data directories, both intact and damaged.
#include "tools/inspector/inspection.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include "storage/disk/data_directory.h"
#include "storage/wal/shared_log.h"
#include "tools/inspector/print.h"
#include "tools/inspector/read_only_disk.h"

namespace {

using storage::CheckpointStore;
using storage::DataDirectory;
using storage::SharedLog;
using Verdict = inspector::ReplayReport::Verdict;

class Fixture {
 public:
  Fixture() {
    std::string pattern = std::filesystem::temp_directory_path() / "loom-inspect-XXXXXX";
    path_ = mkdtemp(pattern.data());
  }
  ~Fixture() { std::filesystem::remove_all(path_); }

 protected:
  // Partitions 0 and 1 in one log; 0 has a checkpoint at 20 and entries 11 to 60, 1 has entries 1
  // to 60; several segments.
  void Write() {
    Start();
    auto log = OpenLog();
    for (raft::Index index = 1; index <= 60; ++index) {
      for (storage::PartitionId id = 0; id < 2; ++id) {
        const raft::Entry entry = {
            .term = 3,
            .index = index,
            .kind = raft::EntryKind::kCommands,
            .payload = std::make_shared<const std::string>(1000, static_cast<char>('a' + id))};
        log->AppendEntries(id, std::span(&entry, 1));
      }
      if (index == 30) log->Release(0, 10);
      Run(*log);
    }
    log->AppendHardState(1, {.term = 4, .voted_for = 2});
    Run(*log);
    log->AppendSyncMarker();
    Run(*log);
    auto store = CheckpointStore::Open(directory_->CheckpointDirectory());
    REQUIRE(store);
    auto writer = (*store)->NewWriter(0, CheckpointStore::Kind::kFull);
    REQUIRE(writer);
    for (uint64_t i = 0; i < 3000; ++i) {
      REQUIRE((*writer)->Put({.hash = i << 32, .database = 0, .key = "key", .value = "value"}));
    }
    storage::CheckpointInfo info;
    info.snapshot.last = {.term = 3, .index = 20};
    info.snapshot.configuration.voters = {1, 2, 3};
    info.keys = 3000;
    REQUIRE((*writer)->Finish(info));
    REQUIRE((*writer)->Ingest());
    REQUIRE(directory_->MarkCleanShutdown());
    log.reset();
    directory_.reset();
  }

  void Start() {
    auto directory = DataDirectory::Open(disk_, {.path = path_, .logs = 1, .boot_id = "b"});
    REQUIRE(directory);
    directory_ = std::move(*directory);
  }
  std::unique_ptr<SharedLog> OpenLog() {
    SharedLog::Options options;
    options.directory = directory_->WalDirectory(0);
    options.segment_bytes = 64 << 10;
    options.node_id = directory_->meta().node_id;
    auto log = SharedLog::Open(disk_, options, nullptr);
    REQUIRE(log);
    return std::move(*log);
  }
  static void Run(SharedLog& log) {
    auto job = log.TakeJob(true);
    REQUIRE(job);
    job->Run();
    REQUIRE(log.Complete(std::move(job)));
  }

  inspector::Inspection Inspect(bool verify = true) {
    const auto disk = inspector::MakeReadOnlyDisk();
    inspector::Options options;
    options.path = path_;
    options.verify = verify;
    const auto before = Listing();
    inspector::Inspection inspection = inspector::Inspect(*disk, options);
    CHECK(Listing() == before);  // Inspection changes nothing.
    return inspection;
  }
  static std::string Text(const inspector::Inspection& inspection,
                          std::optional<storage::PartitionId> only = {}) {
    std::ostringstream out;
    inspector::PrintText(out, inspection, only);
    return out.str();
  }

  // Names, sizes and times of all files.
  std::set<std::string> Listing() const {
    std::set<std::string> out;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(path_)) {
      const auto time = entry.last_write_time().time_since_epoch().count();
      const auto size = entry.is_regular_file() ? entry.file_size() : 0;
      out.insert(entry.path().string() + " " + std::to_string(size) + " " + std::to_string(time));
    }
    return out;
  }
  std::string Segment(int number) const {
    return path_ + "/wal/shard-000/0000000000000000000" + std::to_string(number) + ".dat";
  }
  static void Damage(const std::string& path, uint64_t offset) {
    std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
    file.seekg(static_cast<std::streamoff>(offset));
    const int byte = file.get();
    file.seekp(static_cast<std::streamoff>(offset));
    file.put(static_cast<char>(byte ^ 4));
  }

  std::string path_;
  storage::Disk& disk_ = storage::SystemDisk();
  std::unique_ptr<DataDirectory> directory_;
};

}  // namespace

TEST_CASE_FIXTURE(Fixture, "inspect: a sound directory is described, and nothing in it changes") {
  Write();
  const auto inspection = Inspect();
  CHECK(inspection.IsSound());
  REQUIRE(inspection.meta);
  CHECK(inspection.meta->clean_shutdown);
  REQUIRE(inspection.logs.size() == 1);
  const inspector::LogReport& log = inspection.logs[0];
  CHECK(log.damage.empty());
  CHECK(log.segments.size() == 3);
  CHECK(log.tail_mark == 3);
  uint64_t entries = 0;
  for (const auto& segment : log.segments) {
    CHECK(segment.header);
    CHECK(segment.damage.empty());
    CHECK(segment.trailing_bytes == 0);
    for (const auto& [id, records] : segment.partitions) entries += records.entries;
  }
  CHECK(entries == 120);
  CHECK(log.partitions.at(1).hard_state == raft::HardState{.term = 4, .voted_for = 2});
  CHECK(log.partitions.at(0).base().index == 10);

  const inspector::CheckpointReport& checkpoint = inspection.checkpoints.at(0);
  REQUIRE(checkpoint.info);
  CHECK(checkpoint.info->snapshot.last == raft::Position{.term = 3, .index = 20});
  CHECK(checkpoint.verified);
  CHECK(checkpoint.rows == 3000);

  const auto replays = inspection.Replays();
  CHECK(replays.at(0).verdict == Verdict::kReplays);
  CHECK(replays.at(0).from == 21);
  CHECK(replays.at(0).to == 60);
  CHECK(replays.at(0).bytes == 40'000);
  CHECK(replays.at(1).from == 1);

  const std::string text = Text(inspection);
  CHECK(text.find("partition 0: replays entries 21 to 60 (40000 bytes)") != std::string::npos);
  CHECK(text.find("at 3/20, 3000 keys, voters 1 2 3, all read") != std::string::npos);
  CHECK(Text(inspection, 1).find("partition 0") == std::string::npos);
  CHECK_FALSE(Inspect(/*verify=*/false).checkpoints.at(0).verified);
}

TEST_CASE_FIXTURE(Fixture, "inspect: damage is found where it is, and what it costs is told") {
  Write();
  Damage(Segment(1), 30'000);
  const auto inspection = Inspect();
  CHECK_FALSE(inspection.IsSound());
  const inspector::LogReport& log = inspection.logs.at(0);
  CHECK_FALSE(log.damage.empty());
  REQUIRE(log.segments.at(0).damage.size() == 1);
  const uint64_t at = log.segments[0].damage[0].offset;
  CHECK(at <= 30'000);
  CHECK(at > 28'000);
  CHECK(log.segments.at(1).damage.empty());
  // The damaged record belonged to one of the two partitions.
  const auto replays = inspection.Replays();
  const bool first_is_bad = replays.at(0).verdict == Verdict::kLogDamaged;
  const bool second_is_bad = replays.at(1).verdict == Verdict::kLogDamaged;
  CHECK(first_is_bad != second_is_bad);
  CHECK(Text(inspection).find("DAMAGED at " + std::to_string(at)) != std::string::npos);
}

TEST_CASE_FIXTURE(Fixture, "inspect: a foreign directory is no data directory, a damaged one is") {
  CHECK_FALSE(inspector::IsDataDirectory("/etc"));
  Write();
  CHECK(inspector::IsDataDirectory(path_));
  std::filesystem::remove(path_ + "/node.meta");
  CHECK(inspector::IsDataDirectory(path_));
}

TEST_CASE_FIXTURE(Fixture, "inspect: replicas have the names that logs give them") {
  Write();
  auto inspection = Inspect();
  inspection.logs.at(0).partitions.at(1).hard_state.voted_for = 0x5b642bf7eb120000;
  CHECK(Text(inspection).find("vote 5b642bf7eb120000,") != std::string::npos);
  std::ostringstream json;
  inspector::PrintJson(json, inspection, std::nullopt);
  CHECK(json.str().find("\"vote\":\"5b642bf7eb120000\"") != std::string::npos);
}

TEST_CASE_FIXTURE(Fixture, "inspect: files that are missing or torn are told") {
  Write();
  SUBCASE("the newest segment") {
    std::filesystem::remove(Segment(3));
    const auto inspection = Inspect();
    CHECK_FALSE(inspection.IsSound());
    CHECK(inspection.logs.at(0).lost_partitions);
    CHECK(inspection.Replays().at(0).verdict == Verdict::kLogDamaged);
  }
  SUBCASE("the meta file: the segments say whose they are") {
    std::filesystem::remove(path_ + "/node.meta");
    const auto inspection = Inspect();
    CHECK_FALSE(inspection.IsSound());
    CHECK_FALSE(inspection.meta);
    CHECK(inspection.logs.at(0).error.empty());
    CHECK(inspection.Replays().at(0).to == 60);
  }
  SUBCASE("the checkpoint: the log alone has a gap") {
    std::filesystem::remove_all(path_ + "/checkpoints");
    CHECK(Inspect().Replays().at(0).verdict == Verdict::kGap);
    CHECK(Inspect().Replays().at(1).verdict == Verdict::kReplays);
  }
  SUBCASE("a checkpoint's file") {
    for (const auto& entry : std::filesystem::directory_iterator(path_ + "/checkpoints")) {
      if (entry.path().extension() == ".sst") Damage(entry.path(), 3000);
    }
    const auto inspection = Inspect();
    CHECK_FALSE(inspection.IsSound());
    CHECK(inspection.Replays().at(0).verdict == Verdict::kCheckpointLost);
    CHECK(inspection.Replays().at(1).verdict == Verdict::kReplays);
  }
  SUBCASE("a torn write at the end is no damage") {
    const uint64_t end = Inspect().logs.at(0).segments.back().end_offset;
    std::fstream file(Segment(3), std::ios::in | std::ios::out | std::ios::binary);
    file.seekp(static_cast<std::streamoff>(end));
    file << "the beginning of a batch that never came to be";
    file.close();
    const auto inspection = Inspect();
    CHECK(inspection.IsSound());
    CHECK(inspection.logs.at(0).segments.back().trailing_bytes == 46);
  }
}

TEST_CASE_FIXTURE(Fixture, "inspect: a directory in use is noticed") {
  Write();
  CHECK_FALSE(inspector::IsInUse(path_));
  Start();
  CHECK(inspector::IsInUse(path_));
  directory_.reset();
  CHECK_FALSE(inspector::IsInUse(path_));
}

TEST_CASE_FIXTURE(Fixture, "inspect: every record is shown, and JSON is well-formed") {
  Write();
  const auto disk = inspector::MakeReadOnlyDisk();
  inspector::Options options;
  options.path = path_;
  uint64_t entries = 0;
  std::string line;
  options.on_record = [&](uint32_t log, uint64_t segment, uint64_t offset,
                          const storage::WriteBatchHeader& batch, const storage::Record& record) {
    if (record.header.kind != storage::RecordKind::kEntry) return;
    if (++entries == 1) line = inspector::RecordJson(log, segment, offset, batch, record);
  };
  auto inspection = inspector::Inspect(*disk, options);
  CHECK(entries == 120);
  CHECK(line ==
        "{\"log\":0,\"segment\":1,\"offset\":4152,\"batch\":1,\"partition\":0,\"ordinal\":1,"
        "\"kind\":\"entry\",\"term\":3,\"index\":1,\"bytes\":1000}");

  inspection.path = "a\"b\\c\n\xc3\xa4\xff";
  std::ostringstream out;
  inspector::PrintJson(out, inspection, std::nullopt);
  const std::string json = out.str();
  CHECK(json.find("\"sound\":true") != std::string::npos);
  CHECK(json.starts_with(R"("path":"a\"b\\c\n\u00e4\ufffd",)"));
  CHECK(json.ends_with("}]"));
}
