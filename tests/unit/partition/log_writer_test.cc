// Tests the write latency that LogWriter reports to Fitness.
#include "server/partition/replica/log_writer.h"

#include <doctest/doctest.h>

#include "tests/simulation/queued_executor.h"
#include "tests/simulation/simulated_disk.h"

namespace server {
namespace {

class Log {
 public:
  Log() {
    auto opened = storage::SharedLog::Open(
        disk_,
        {.directory = "wal/shard-000", .segment_bytes = 64 << 10, .cluster_id = "", .node_id = ""},
        nullptr);
    REQUIRE(opened.has_value());
    log_ = std::move(*opened);
    writer_.Open(log_.get(), &disk_, storage::SyncMode::kAlways,
                 {.writer = executor_, .beside = executor_, .preparer = prepares_});
  }

  void Wait(uint64_t ms) {
    for (const uint64_t end_ms = now_ms_ + ms; now_ms_ < end_ms; now_ms_ += 10) {
      writer_.Tick(now_ms_);
    }
    writer_.Tick(now_ms_);
  }
  void Begin() {
    log_->AppendHardState(1, {.term = ++term_});
    writer_.Write();
    prepares_.RunAll();
  }
  void Write(uint64_t ms) {
    Begin();
    Wait(ms);
    executor_.RunAll();
  }
  void End() { executor_.RunAll(); }
  uint64_t write_ms() const { return writer_.write_ms(); }

 private:
  sim::SimulatedDisk disk_;
  sim::QueuedExecutor executor_;
  sim::QueuedExecutor prepares_;
  std::unique_ptr<storage::SharedLog> log_;
  LogWriter writer_{{.on_safe = [](uint64_t) {},
                     .on_failed = [](const std::string&) {},
                     .on_full = [](bool) {},
                     .on_written = [] {}}};
  raft::Term term_ = 0;
  uint64_t now_ms_ = uint64_t{1} << 40;
};

}  // namespace

TEST_CASE("log writer: how long writes take is the median of the last ones") {
  Log log;
  log.Write(5000);  // Writes before the first tick cannot be timed.
  CHECK(log.write_ms() == 0);
  for (int i = 0; i < 9; ++i) log.Write(20);
  CHECK(log.write_ms() == 20);
  for (int i = 0; i < 4; ++i) log.Write(300);
  CHECK(log.write_ms() == 20);
  log.Write(300);
  CHECK(log.write_ms() == 300);
  for (int i = 0; i < 5; ++i) log.Write(10);
  CHECK(log.write_ms() == 10);
}

TEST_CASE("log writer: a write that does not end counts for what it has taken so far") {
  Log log;
  for (int i = 0; i < 10; ++i) log.Write(10);
  log.Begin();
  log.Wait(700);
  CHECK(log.write_ms() == 700);
  log.Wait(700);
  CHECK(log.write_ms() == 1400);
  log.End();
  CHECK(log.write_ms() == 10);
}

TEST_CASE("log writer: writes of long ago say nothing of the disk") {
  Log log;
  for (int i = 0; i < 10; ++i) log.Write(400);
  CHECK(log.write_ms() == 400);
  log.Wait(6000);
  CHECK(log.write_ms() == 0);
}

}  // namespace server
