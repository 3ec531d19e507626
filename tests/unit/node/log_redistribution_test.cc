#include "server/node/log_redistribution.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/platform/logging/logging.h"
#include "server/shard/shard_group.h"
#include "storage/wal/open_log.h"
#include "tests/simulation/simulated_disk.h"

namespace server {
namespace {

// A node's directory, whose replicas have votes, released entries and replaced entries.
class LoggedNode {
 public:
  explicit LoggedNode(uint32_t logs, uint64_t seed = 1, size_t scale = 1)
      : disk(seed), scale_(scale) {
    logging::SetLevel(logging::Level::kOff);
    Restart();
    storage::NodeMeta meta = directory_->meta();
    meta.logs = logs;
    meta.cluster = "registry";
    for (const uint32_t partition : kPartitions) meta.replicas.push_back({.partition = partition});
    for (uint32_t index = 0; index < logs; ++index) meta.made_logs.insert(index);
    WithLogs([&] { Work(); }, logs);
    REQUIRE(directory_->Save(meta));
  }
  ~LoggedNode() { logging::SetLevel(logging::Level::kInfo); }

  void Restart() {
    auto opened = storage::DataDirectory::Open(disk, {.path = "/data", .boot_id = "boot"});
    REQUIRE(opened);
    directory_ = std::move(*opened);
  }
  storage::Status Redistribute(uint32_t logs) {
    return RedistributeLogs(*directory_, disk, Options(0), logs);
  }
  // Runs as a node would after its start. The logs must hold what the last run has left.
  void CheckAndWork() {
    WithLogs(
        [&] {
          REQUIRE(Contents() == contents_);
          Work();
        },
        logs());
  }
  uint32_t logs() const { return directory_->meta().logs; }
  storage::DataDirectory& directory() { return *directory_; }
  size_t FilesOf(uint32_t log) { return disk.List(directory_->WalDirectory(log))->size(); }

  sim::SimulatedDisk disk;

 private:
  static constexpr uint32_t kPartitions[] = {0, 1, 2, 3, 4, 5, kControlGroup};

  storage::SharedLog::Options Options(uint32_t index) const {
    return {.directory = {},
            .segment_bytes = scale_ * (16 << 10),
            .cluster_id = {},
            .node_id = directory_->meta().node_id,
            .shard = index};
  }

  template <typename Body>
  void WithLogs(const Body& body, uint32_t logs) {
    for (uint32_t index = 0; index < logs; ++index) {
      auto log = storage::OpenLog(*directory_, disk, index, Options(index), nullptr);
      REQUIRE(log);
      REQUIRE((*log)->damage().empty());
      DropStrays(**log, index, logs);
      for (const auto& [partition, state] : (*log)->TakeRecovered())
        REQUIRE((ShardOf(partition, logs) == index || state.first == 0));
      open_.push_back(std::move(*log));
    }
    body();
    contents_ = Contents();
    for (const auto& log : std::exchange(open_, {})) {
      while (auto job = log->TakeJob(/*sync=*/true)) {
        job->Run();
        REQUIRE(log->Complete(std::move(job)));
      }
    }
  }
  storage::SharedLog& LogOf(uint32_t partition) {
    return *open_[ShardOf(partition, static_cast<uint32_t>(open_.size()))];
  }

  // Partition 4 only votes, and partition 5 releases all its entries.
  void Work() {
    ++term_;
    for (const uint32_t partition : kPartitions) {
      storage::SharedLog& log = LogOf(partition);
      log.AppendHardState(partition, {.term = term_, .voted_for = 100 * term_ + partition});
      if (partition == 4) continue;
      const raft::Index last = log.Last(partition).index;
      for (const raft::Index index : {last + 1, last + 2, last + 3, last + 3}) {
        const auto payload = std::make_shared<const std::string>(
            std::to_string(++written_) + std::string(partition == 1 ? 9000 : 500 * scale_, 'x'));
        const raft::Entry entry{.term = term_, .index = index, .payload = payload};
        log.AppendEntries(partition, {&entry, 1});
      }
      log.Release(partition, partition == 5 ? last + 3 : term_);
    }
  }

  std::map<uint32_t, std::string> Contents() {
    std::map<uint32_t, std::string> all;
    for (const uint32_t partition : kPartitions) {
      const storage::SharedLog::Recovered state = LogOf(partition).TakeRecovered()[partition];
      std::string& text = all[partition];
      text = fmt::format("{} {} {}/{} {}", state.hard_state.term, state.hard_state.voted_for,
                         state.start.term, state.start.index, state.corrupt);
      for (const raft::Entry& entry : LogOf(partition).Read(partition, state.first, SIZE_MAX))
        text += fmt::format(" {}/{} {}", entry.term, entry.index, *entry.payload);
    }
    return all;
  }

  const size_t scale_;  // Multiplies the sizes of segments and of most entries.
  std::unique_ptr<storage::DataDirectory> directory_;
  std::vector<std::unique_ptr<storage::SharedLog>> open_;
  std::map<uint32_t, std::string> contents_;
  raft::Term term_ = 0;
  uint64_t written_ = 0;
};

// Interrupts each change of the number at each step. `interrupt` returns false once the change was
// complete before that step. The next start has any number of threads.
template <typename Interrupt>
void CheckEveryInterruption(const Interrupt& interrupt) {
  for (const auto& change : {std::pair{1U, 3U}, {2U, 3U}, {3U, 2U}, {3U, 1U}}) {
    bool was_interrupted = true;
    for (uint32_t step = 1; was_interrupted; ++step) {
      INFO(change.first, " to ", change.second, " logs, step ", step);
      LoggedNode node(change.first, step);
      was_interrupted = interrupt(node, change.second, step);
      REQUIRE((was_interrupted || (step > 10 && node.logs() == change.second)));
      for (const uint32_t logs : {1 + step % 4, change.second, change.first}) {
        node.Restart();
        REQUIRE(node.Redistribute(logs));
        REQUIRE(node.logs() == logs);
        node.CheckAndWork();
        for (uint32_t surplus = logs; surplus < 4; ++surplus) REQUIRE(node.FilesOf(surplus) == 0);
      }
    }
  }
}

TEST_CASE("log redistribution: a power failure at any step loses no entry, term or vote") {
  CheckEveryInterruption([](LoggedNode& node, uint32_t logs, uint32_t step) {
    node.disk.LosePowerAfter(step);
    (void)node.Redistribute(logs);
    const bool was_cut = node.disk.power_is_off();
    node.disk.Crash();
    return was_cut;
  });
}

TEST_CASE("log redistribution: a copy of several pieces is durable to its end") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    LoggedNode node(1, seed, /*scale=*/300);
    REQUIRE(node.Redistribute(4));
    node.disk.Crash();
    node.Restart();
    node.CheckAndWork();
  }
}

TEST_CASE("log redistribution: after an error at any step, the node stops or has valid logs") {
  for (const storage::Code code : {storage::Code::kNoSpace, storage::Code::kIo}) {
    CheckEveryInterruption([code](LoggedNode& node, uint32_t logs, uint32_t step) {
      uint32_t steps = 0;
      node.disk.set_fault([&](std::string_view operation, const std::string&) {
        const bool writes = operation == "write" || operation == "create" || operation == "sync";
        const bool fails = writes && ++steps >= step;
        return fails ? std::optional(storage::Error{code, "refused"}) : std::nullopt;
      });
      const bool starts = node.Redistribute(logs).has_value();
      node.disk.set_fault(nullptr);
      if (starts) node.CheckAndWork();
      return steps >= step;
    });
  }
}

TEST_CASE("log redistribution: a node on a full disk keeps its logs") {
  LoggedNode node(2);
  node.disk.faults().no_space_to_create = true;
  for (const uint32_t logs : {1U, 3U}) {
    CHECK(node.Redistribute(logs));
    CHECK(node.logs() == 2);
  }
  node.disk.faults().no_space_to_create = false;
  node.CheckAndWork();
}

TEST_CASE("log redistribution: a replica that has lost records gets no copy that looks whole") {
  LoggedNode node(2);
  SUBCASE("a missing log") {
    while (node.disk.LoseFile("/shard-001/")) continue;
  }
  SUBCASE("a missing segment") { REQUIRE(node.disk.LoseFile("/shard-001/00000000000000000002")); }
  SUBCASE("a failed log") { REQUIRE(node.directory().MarkLogFailed(1)); }
  for (int start = 0; start < 2; ++start) {
    node.Restart();
    CHECK(node.Redistribute(1));
    CHECK(node.logs() == 2);
  }
}

}  // namespace
}  // namespace server
