#include "server/transaction/coordinator/key_split.h"

#include <doctest/doctest.h>

#include "discovery/slots.h"
#include "server/partition/execution/errors.h"
#include "server/transaction/coordinator/merge_replies.h"

namespace server {
namespace {

using PartArgs = std::vector<std::string_view>;

// With 16384 partitions each slot has one of its own. Slots: a 15495, b 3300, c 7365.
const discovery::PartitionMap kMap(16384);

std::vector<KeyPart> Split(const PartArgs& args) {
  return SplitKeys(*FindCommand(args[0]), args, kMap);
}

std::string Join(const PartArgs& args, const std::vector<std::string>& replies) {
  std::vector<std::vector<size_t>> positions;
  for (const KeyPart& part : Split(args)) positions.push_back(part.positions);
  return JoinReplies(*FindCommand(args[0]), positions, replies);
}

}  // namespace

TEST_CASE("key split: each partition gets its keys, in order, with what belongs to them") {
  const std::vector<KeyPart> parts = Split({"MSET", "a", "1", "b", "2", "{a}x", "3", "a", "4"});
  REQUIRE(parts.size() == 2);
  CHECK(parts[0].partition == discovery::SlotOf("a"));
  CHECK(parts[0].args == PartArgs{"MSET", "a", "1", "{a}x", "3", "a", "4"});
  CHECK(parts[0].positions == std::vector<size_t>{0, 2, 3});
  CHECK(parts[1].args == PartArgs{"MSET", "b", "2"});
  // A value is missing: the handler has to say so.
  const std::vector<KeyPart> wrong = Split({"MSET", "a", "1", "b"});
  REQUIRE(wrong.size() == 1);
  CHECK(wrong[0].args == PartArgs{"MSET", "a", "1", "b"});
}

TEST_CASE("key split: values come back where their keys stood") {
  CHECK(Join({"MGET", "a", "b", "{a}x", "c"},
             {"*2\r\n$1\r\nA\r\n$4\r\n\r\n$9\r\n", "*1\r\n$-1\r\n", "*1\r\n$0\r\n\r\n"}) ==
        "*4\r\n$1\r\nA\r\n$-1\r\n$4\r\n\r\n$9\r\n$0\r\n\r\n");
  CHECK(Join({"MGET", "a", "b"}, {"*1\r\n_\r\n", "*1\r\n$1\r\nB\r\n"}) == "*2\r\n_\r\n$1\r\nB\r\n");
  CHECK(Join({"DEL", "a", "b"}, {":1\r\n", ":1\r\n"}) == ":2\r\n");
  CHECK(Join({"MSET", "a", "1", "b", "2"}, {"+OK\r\n", "+OK\r\n"}) == "+OK\r\n");
}

TEST_CASE("key split: what was done in part is not called undone") {
  const std::string partly = "-" + std::string(kPartlyExecutedError) + "\r\n";
  CHECK(Join({"DEL", "a", "b"}, {":1\r\n", "-CLUSTERDOWN x\r\n"}) == partly);
  CHECK(Join({"DEL", "a", "b"}, {"-CLUSTERDOWN x\r\n", "-CLUSTERDOWN x\r\n"}) ==
        "-CLUSTERDOWN x\r\n");
  const Outcome failures[] = {Outcome::Of(Outcome::Status::kNoLeader),
                              Outcome::Of(Outcome::Status::kUnknown)};
  CHECK(MergeFailures(*FindCommand("del"), failures, 2).reply == failures[1].reply);
  CHECK(MergeFailures(*FindCommand("del"), {failures, 1}, 2).status == Outcome::Status::kUnknown);
  CHECK(Join({"MGET", "a", "b"}, {"*1\r\n$-1\r\n", "-CLUSTERDOWN x\r\n"}) == "-CLUSTERDOWN x\r\n");
}

}  // namespace server
