// The checks of chains and queues accept what a server may do, and nothing else.
#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "tests/simulation/linearizability/chain_checker.h"
#include "tests/simulation/workloads/queue_checker.h"

namespace {

using linearizability::ChainHistory;
using linearizability::ChainOperation;
using End = ChainOperation::End;

constexpr size_t kCounter = 2;  // Keys 0 and 1 are registers.

// All writes are in one pipeline, from time 10 to 20.
ChainOperation ChainWrite(uint64_t number, std::vector<size_t> keys, End end = End::kDone) {
  return {.pipeline = 1,
          .invoked = 10,
          .returned = 20,
          .end = end,
          .number = number,
          .written = std::move(keys)};
}

ChainOperation ChainRead(std::vector<ChainOperation::Seen> seen, int64_t invoked = 11,
                         uint64_t pipeline = 2) {
  return {.pipeline = pipeline,
          .invoked = invoked,
          .returned = invoked + 2,
          .end = End::kDone,
          .seen = std::move(seen)};
}

// The title of the first report.
std::string FaultOf(const ChainHistory& history) {
  const std::vector<std::string> reports = linearizability::CheckChains(history);
  return reports.empty() ? "" : reports[0].substr(0, reports[0].find('\n'));
}

}  // namespace

TEST_CASE("chain checker: only an error or an unknown outcome explains a gap") {
  const std::string gap = "a write is seen without an earlier or simultaneous one";
  const auto fault_with = [](size_t key, End first, uint64_t seen) {
    return FaultOf(
        {ChainWrite(1, {key}, first), ChainWrite(2, {1}), ChainRead({{key, seen}, {1, 2}})});
  };
  for (const size_t key : {size_t{0}, kCounter}) {
    CAPTURE(key);
    CHECK(fault_with(key, End::kDone, 1) == "");
    CHECK(fault_with(key, End::kDone, 0) == gap);
    CHECK(fault_with(key, End::kCutOff, 0) == gap);
    CHECK(fault_with(key, End::kOwed, 0) == gap);
    CHECK(fault_with(key, End::kRefused, 0) == "");
    CHECK(fault_with(key, End::kUnknown, 0) == "");
    CHECK(fault_with(key, End::kRefused, 1) == "a refused or repeated write is seen");
  }
  CHECK(FaultOf({ChainWrite(1, {0, 1}), ChainRead({{0, 1}, {1, 0}})}) == gap);
}

TEST_CASE("chain checker: a write of unknown outcome may replace a later one") {
  CHECK(FaultOf({ChainWrite(1, {0}, End::kUnknown), ChainWrite(2, {0}), ChainRead({{0, 1}}, 30)}) ==
        "");
  CHECK(FaultOf({ChainWrite(1, {0}), ChainWrite(2, {0}), ChainRead({{0, 1}}, 30)}) ==
        "a read is stale");
}

TEST_CASE("chain checker: a read keeps up with its pipeline and with all that has returned") {
  const auto fault_with = [](const ChainOperation& second) {
    return FaultOf({ChainWrite(1, {0}), ChainWrite(2, {1}), ChainRead({{1, 2}}), second});
  };
  CHECK(fault_with(ChainRead({{0, 0}})) == "a pipeline goes back in time");
  CHECK(fault_with(ChainRead({{0, 0}}, 12, /*pipeline=*/3)) == "");
  CHECK(fault_with(ChainRead({{0, 0}}, 14, /*pipeline=*/3)) == "a read is stale");
  CHECK(FaultOf({ChainWrite(1, {0}, End::kOwed), ChainRead({{0, 0}}, 30)}) == "a read is stale");
  CHECK(FaultOf({ChainWrite(1, {0}, End::kCutOff), ChainRead({{0, 0}}, 30)}) == "");
}

TEST_CASE("chain checker: a pipeline reads its earlier writes and not its later ones") {
  const auto fault_with = [](uint64_t seen) {
    const ChainOperation read = ChainRead({{0, seen}}, 10, /*pipeline=*/1);
    return FaultOf({ChainWrite(1, {0}), read, ChainWrite(2, {0})});
  };
  CHECK(fault_with(0) == "a pipeline goes back in time");
  CHECK(fault_with(1) == "");
  CHECK(fault_with(2) == "a later write of the pipeline has overtaken a command");
  // The writer has tired of waiting for a read, and continues on another connection.
  CHECK(FaultOf({ChainRead({{0, 1}}, 9), ChainWrite(1, {0})}) == "");
}

TEST_CASE("queue checker: each element comes once, unless a pop of unknown outcome took it") {
  using linearizability::Outcome;
  const sim::QueueHistory::Push push{.list = "a", .outcome = Outcome::kDone};
  sim::QueueHistory history{.pushes = {push, push}, .left = {{"a", 0}}};
  const auto reports = [&](const char* text) { return CheckQueues(history).ends_with(text); };
  CHECK(reports("is lost"));
  history.pops = {{.lists = {"b"}}, {.lists = {"a"}, .outcome = Outcome::kNotExecuted}};
  CHECK(reports("is lost"));
  history.pops = {{.lists = {"b", "a"}}};
  CHECK(CheckQueues(history) == "");
  history.left.clear();
  CHECK(reports("is lost"));

  history.pops.push_back({.lists = {"a"}, .outcome = Outcome::kDone, .taken = {{"a", 0}}});
  CHECK(CheckQueues(history) == "");
  history.left = {{"a", 0}};
  CHECK(reports("came twice"));
  history.pushes[0].outcome = Outcome::kNotExecuted;
  CHECK(reports("its push was refused"));
}

TEST_CASE("queue checker: without faults a pop does not time out beside an element") {
  using linearizability::Outcome;
  sim::QueueHistory history{
      .pushes = {{.list = "a", .outcome = Outcome::kDone}},
      .pops = {{.lists = {"a"}, .returned = 2 * sim::kSecond, .outcome = Outcome::kDone}},
      .left = {{"a", 0}}};
  CHECK(CheckQueues(history) == "");
  history.healthy = true;
  CHECK(CheckQueues(history).find("did not wake") != std::string::npos);
}
