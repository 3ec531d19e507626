// Tests how OpenLog uses the log states in the data directory.
#include "storage/wal/open_log.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>

namespace {

using storage::DataDirectory;
using storage::SharedLog;

class OpenLogFixture {
 public:
  OpenLogFixture() {
    std::string pattern = std::filesystem::temp_directory_path() / "loom-open-log-XXXXXX";
    path_ = mkdtemp(pattern.data());
    Start();
  }
  ~OpenLogFixture() { std::filesystem::remove_all(path_); }

 protected:
  // Simulates a process start.
  void Start() {
    directory_.reset();
    auto directory = DataDirectory::Open(disk_, {.path = path_, .logs = 2, .boot_id = "b"});
    REQUIRE(directory);
    directory_ = std::move(*directory);
  }

  std::unique_ptr<SharedLog> OpenLog(uint32_t number) {
    SharedLog::Options options;
    options.segment_bytes = 64 << 10;
    options.node_id = directory_->meta().node_id;
    options.shard = number;
    auto log = storage::OpenLog(*directory_, disk_, number, options, nullptr);
    if (!log) FAIL(log.error().what);
    return std::move(*log);
  }

  static void Write(SharedLog& log) {
    auto job = log.TakeJob(true);
    job->Run();
    REQUIRE(log.Complete(std::move(job)));
  }

  std::string path_;
  storage::Disk& disk_ = storage::SystemDisk();
  std::unique_ptr<DataDirectory> directory_;
};

}  // namespace

TEST_CASE_FIXTURE(OpenLogFixture, "open log: one that failed is replaced at the next start, once") {
  for (uint32_t number = 0; number < 2; ++number) {
    auto log = OpenLog(number);
    log->AppendHardState(number, {.term = 5, .voted_for = 1});
    Write(*log);
  }
  REQUIRE(directory_->MarkLogsMade({0, 1}));
  REQUIRE(directory_->MarkLogFailed(1));
  Start();
  CHECK(directory_->meta().failed_logs == std::set<uint32_t>{1});

  CHECK(OpenLog(0)->TakeRecovered()[0].hard_state.term == 5);
  CHECK_FALSE(OpenLog(0)->lost_partitions());
  {
    auto log = OpenLog(1);
    CHECK(log->TakeRecovered().empty());
    CHECK(log->lost_partitions());
    CHECK(directory_->meta().failed_logs.empty());
    log->Reset(1, {.term = 6, .index = 10}, {.term = 6});
    Write(*log);
  }
  Start();
  auto log = OpenLog(1);
  CHECK(log->TakeRecovered()[1].hard_state.term == 6);  // It is not replaced again.
  CHECK(log->lost_partitions());
}

TEST_CASE_FIXTURE(OpenLogFixture,
                  "open log: one that was there, and is gone with its directory, is missed") {
  // As in a cluster with appendonly no: the control group's log alone is made.
  CHECK_FALSE(OpenLog(1)->lost_partitions());
  REQUIRE(directory_->MarkLogsMade({1}));
  std::filesystem::remove_all(directory_->WalDirectory(1));
  Start();
  CHECK_FALSE(OpenLog(0)->lost_partitions());
  CHECK(OpenLog(1)->lost_partitions());
}

TEST_CASE_FIXTURE(OpenLogFixture,
                  "data directory: space is kept back for the meta file, and comes again") {
  const std::string reserve = path_ + "/reserve";
  REQUIRE(std::filesystem::exists(reserve));
  directory_->ReleaseReserve();
  CHECK_FALSE(std::filesystem::exists(reserve));
  directory_->KeepReserve();
  CHECK(std::filesystem::file_size(reserve) == 4 << 20);
}
