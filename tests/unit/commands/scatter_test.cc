#include "server/api/scatter.h"

#include <doctest/doctest.h>

#include <deque>
#include <map>

namespace server {
namespace {

struct CountedPage {
  uint64_t count = 0;
  uint64_t next = 0;  // 0: the last page.
  static auto Fields(auto& self) { return std::tie(self.count, self.next); }
};

constexpr uint64_t kRenewingCount = 1000;

// Adds up the pages of all partitions. A request carries its cursor in `bytes`.
class PageSum final : public Scatter<CountedPage, uint64_t> {
 public:
  PageSum(ScatterNode on, ScatterOptions options, const bool& cancelled)
      : Scatter(on, options), cancelled_(cancelled) {}

 private:
  std::vector<uint32_t> Begin() override {
    sum_ = 0;
    return AllPartitions();
  }
  Deferred Ask(const Step& step) override {
    Deferred request;
    request.bytes = step.cursor;
    return request;
  }
  Next Take(const Step&, CountedPage page) override {
    sum_ += page.count;
    if (page.count == kRenewingCount) RenewDeadline();
    return page.next != 0 ? Next(page.next) : std::nullopt;
  }
  void EndRound() override { Answer(Outcome::Replied(std::to_string(sum_))); }
  bool IsCancelled() const override { return cancelled_; }

  const bool& cancelled_;
  uint64_t sum_ = 0;
};

struct ScatterFixture : Scheduler, PartitionsApi {
  void Defer(std::function<void()> task) override { After(0, std::move(task)); }
  void After(int64_t delay_ms, std::function<void()> task) override {
    tasks.emplace(now.monotonic_ms + static_cast<uint64_t>(delay_ms), std::move(task));
  }
  void Submit(uint32_t partition, Deferred command) override {
    sent.emplace_back(partition, std::move(command));
  }

  void Start(ScatterOptions options = {}) {
    std::make_shared<PageSum>(ScatterNode{map, now, *this, *this}, options, cancelled)
        ->Run([this](const Outcome& outcome) {
          answers += outcome.reply;
          status = outcome.status;
        });
  }
  void Pass(int ms) {
    for (; ms > 0; --ms) {
      ++now.monotonic_ms;
      while (!tasks.empty() && tasks.begin()->first <= now.monotonic_ms)
        tasks.extract(tasks.begin()).mapped()();
    }
  }
  // Checks the oldest request, and answers it.
  void End(uint32_t partition, uint64_t cursor, const Outcome& outcome) {
    REQUIRE(!sent.empty());
    const auto request = sent.front();
    sent.pop_front();
    CHECK(request.first == partition);
    CHECK(request.second.bytes == cursor);
    request.second.answer(outcome);
    Pass(1);
  }
  static Outcome Page(uint64_t count, uint64_t next = 0) {
    Outcome outcome;
    resp::Writer(outcome.reply, 2).Bulk(base::EncodeFields(CountedPage{count, next}));
    return outcome;
  }

  discovery::PartitionMap map{2};
  IterationTime now;
  bool cancelled = false;
  std::multimap<uint64_t, std::function<void()>> tasks;
  std::deque<std::pair<uint32_t, Deferred>> sent;
  std::string answers;
  Outcome::Status status = Outcome::Status::kReplied;
};

}  // namespace

TEST_CASE_FIXTURE(ScatterFixture, "scatter: after a split or merge, only the new map counts") {
  Start();
  End(0, 0, Page(100, 7));
  uint32_t partitions = 1;
  SUBCASE("merge") { map.Complete(map.Plan(1, 0, map.SlotsOf(1))); }
  SUBCASE("split") {
    partitions = 3;
    const uint32_t added = map.AddGroup();
    map.Complete(map.Plan(1, added, discovery::PartitionMap(4).SlotsOf(3)));
  }
  End(1, 0, Outcome::Misrouted());
  CHECK(sent.size() == 1);  // The step in flight ends first.
  End(0, 7, Page(100, 8));
  Pass(1);
  REQUIRE(sent.size() == partitions);
  for (uint32_t id = 0; id < partitions; ++id) {
    CHECK(sent.front().second.caller.slot_epoch == map.EpochOf(id));
    End(id, 0, Page(1));
  }
  CHECK(answers == std::to_string(partitions));
}

TEST_CASE_FIXTURE(ScatterFixture, "scatter: all steps of a round carry the epochs of one map") {
  Start({.follows_map = false});
  map.Complete(map.Plan(1, 0, map.SlotsOf(1)));
  End(0, 0, Page(1, 7));
  CHECK(sent.back().second.caller.slot_epoch == 0);
  End(1, 0, Outcome::Misrouted());
  CHECK(status == Outcome::Status::kMisrouted);
}

TEST_CASE_FIXTURE(ScatterFixture, "scatter: the wait for the next map ends") {
  Start();
  End(0, 0, Outcome::Misrouted());
  End(1, 0, Page(1));
  Pass(10'000);
  CHECK(status == Outcome::Status::kNotExecuted);
  CHECK(sent.empty());
}

TEST_CASE_FIXTURE(ScatterFixture, "scatter: a step is repeated only if another leader may help") {
  Start({.tries_max = 2});
  End(0, 0, Page(1));
  End(1, 0, Outcome::Of(Outcome::Status::kNotLeader));
  End(1, 0, Page(2, 7));
  SUBCASE("each step has its own tries") {
    End(1, 7, Outcome::Of(Outcome::Status::kUnknown));
    End(1, 7, Page(4));
    CHECK(answers == "7");
  }
  SUBCASE("the tries end") {
    for (int i = 0; i < 2; ++i) End(1, 7, Outcome::Of(Outcome::Status::kNoLeader));
    CHECK(status == Outcome::Status::kNoLeader);
  }
  SUBCASE("the status decides, and not the text") {
    End(1, 7, Outcome::Replied("-MOVED 0 :0\r\n"));
    CHECK(answers == "-MOVED 0 :0\r\n");
  }
  SUBCASE("a malformed reply") {
    End(1, 7, Outcome::Replied(":1\r\n"));
    CHECK(status == Outcome::Status::kUnsupported);
  }
  CHECK(sent.empty());
}

TEST_CASE_FIXTURE(ScatterFixture, "scatter: a deadline or cancellation ends it with one answer") {
  std::string expected = "-ERR Timeout limit was reached\r\n";
  SUBCASE("a short timeout does not wait for a step") {
    Start({.timeout_ms = 50});
    Pass(50);
    CHECK(answers == expected);
  }
  SUBCASE("a long timeout") {
    Start();
    now.monotonic_ms += 60'000;
  }
  SUBCASE("cancellation") {
    Start();
    cancelled = true;
    expected = "-ERR The request was cancelled\r\n";
  }
  End(0, 0, Page(1, 7));
  End(1, 0, Page(1));
  CHECK(answers == expected);
  CHECK(sent.empty());
  CHECK(tasks.empty());
}

TEST_CASE_FIXTURE(ScatterFixture, "scatter: only progress renews the deadline") {
  Start();
  End(0, 0, Page(1));
  End(1, 0, Page(1, 7));
  for (const uint64_t count : {kRenewingCount, kRenewingCount, uint64_t{0}, uint64_t{0}}) {
    CHECK(answers.empty());
    now.monotonic_ms += 20'000;
    End(1, 7, Page(count, 7));
  }
  CHECK(answers == "-ERR Timeout limit was reached\r\n");
  CHECK(sent.empty());
}

}  // namespace server
