#include "server/client/output_queue.h"

#include <doctest/doctest.h>

#include <vector>

#include "server/partition/replica/partition_log.h"

namespace server {
namespace {

class Nobody : public PartitionOwner,
               public CommandServices,
               public raft::Transport,
               public raft::StateMachine {
 public:
  void OnGatesOpened() override {}
  void OnGatesFailed(raft::Index, GateFailure) override {}
  void OnRoleChanged() override {}
  void Apply(const raft::Entry&) override {}
  void OnCommitted(raft::Index) override {}
  void OnTruncated(const raft::Core::Truncation&) override {}
  void OnSnapshotNeeded(raft::NodeId) override {}
  void OnSnapshotChunk(raft::NodeId, const raft::SnapshotChunk&) override {}
  void Send(raft::NodeId, raft::Message) override {}
};

// A partition that nobody has started: it has committed nothing.
struct QueueFixture {
  Nobody nobody;
  LogSpool spool{/*executor=*/nullptr, ""};
  NoLog log{spool};
  Partition partition{Options(), nobody, nobody};
  OutputQueue queue;

  static Partition::Options Options() {
    Partition::Options options{.memory = base::kUnlimitedMemory};
    options.raft.id = 1;
    return options;
  }
  void Reply(std::string_view text, raft::Index index) {
    queue.buffer() += text;
    queue.Close(index == 0 ? nullptr : &partition, {.index = index, .read = 0});
  }
};

}  // namespace

TEST_CASE_FIXTURE(QueueFixture, "output: of a stored value, what the socket leaves is copied") {
  const std::string expected = "+OK\r\n$5\r\nvalue\r\n";
  for (size_t taken = 0; taken <= expected.size(); ++taken) {
    CAPTURE(taken);
    Reply("sent+OK\r\n", 0);
    queue.Consume(4);
    std::string value = "value";
    std::string offered;
    queue.buffer() += "$5\r\n";
    queue.EndBulk(
        value, {},
        [&](std::span<const std::string_view> parts) {
          for (const std::string_view part : parts) offered += part;
          return taken;
        },
        base::kUnlimitedMemory);
    queue.Close(nullptr, {});
    value.assign("other");

    CHECK(offered == expected);
    CHECK(queue.size() == expected.size() - taken);
    CHECK(queue.Ready() == expected.substr(taken));
    queue.Consume(queue.size());
    CHECK(queue.empty());
  }
}

TEST_CASE_FIXTURE(QueueFixture, "output: shared messages leave in pieces and in order") {
  const auto text = std::make_shared<const std::string>(100'000, 'x');
  for (int i = 0; i < 2; ++i) {
    queue.Push("head");
    queue.Push(OutputSource::OfText(text), /*continues=*/false);
    Reply("reply", 0);
  }
  const std::string expected = "head" + *text + "replyhead" + *text + "reply";
  std::string sent;
  while (!queue.empty()) {
    REQUIRE(queue.size() == expected.size() - sent.size());
    queue.Produce();
    CHECK(queue.buffer().size() < 3 * OutputSource::kPieceBytes);
    const std::string_view some = queue.Ready().substr(0, 7001);
    sent += some;
    queue.Consume(some.size());
  }
  CHECK(sent == expected);
  CHECK(text.use_count() == 1);
}

TEST_CASE_FIXTURE(QueueFixture,
                  "output: the rest of a reply fails with its gate, a message stays") {
  const auto text = std::make_shared<const std::string>("text");
  Reply("head", 5);
  queue.Push(OutputSource::OfText(text), /*continues=*/true);
  queue.Push(OutputSource::OfText(text), /*continues=*/false);
  queue.Fail({&partition, 0, "-error"});
  queue.Produce();
  CHECK(queue.Ready() == "-errortext");
  CHECK(queue.source_bytes() == 0);
}

TEST_CASE_FIXTURE(QueueFixture, "output: dropped sources hold back nothing") {
  const auto text = std::make_shared<const std::string>(100'000, 'x');
  queue.Push(OutputSource::OfText(text), /*continues=*/false);
  Reply("reply", 0);
  queue.Produce(3 * OutputSource::kPieceBytes);
  CHECK(queue.Ready().size() == 3 * OutputSource::kPieceBytes);
  queue.DropSources();
  queue.Consume(queue.Ready().size());
  CHECK(queue.empty());
  CHECK(text.use_count() == 1);
}

TEST_CASE_FIXTURE(QueueFixture, "output: a stored value does not pass a closed gate") {
  const Gate gate = {.index = 5, .read = 0};
  queue.buffer() += "$5\r\n";
  queue.EndBulk(
      "value", gate, [](std::span<const std::string_view>) { return size_t{11}; },
      base::kUnlimitedMemory);
  queue.Close(&partition, gate);
  CHECK(queue.Ready().empty());
  CHECK(queue.size() == 11);
}

TEST_CASE_FIXTURE(QueueFixture, "output: a stored value does not overtake a reply that waits") {
  const uint64_t earlier = queue.Reserve();
  queue.buffer() += "$5\r\n";
  queue.EndBulk(
      "value", {}, [](std::span<const std::string_view>) { return size_t{11}; },
      base::kUnlimitedMemory);
  queue.Close(nullptr, {});
  CHECK(queue.Ready().empty());
  CHECK(queue.Fill(earlier, "+OK\r\n"));
  CHECK(queue.Ready() == "+OK\r\n$5\r\nvalue\r\n");
}

TEST_CASE_FIXTURE(QueueFixture,
                  "output: an ungated reply may leave at once, behind a gated one it waits") {
  Reply("a", 0);
  CHECK(queue.Ready() == "a");
  Reply("b", 5);
  Reply("c", 0);
  CHECK(queue.Ready() == "a");
  queue.Consume(1);
  CHECK(queue.Ready().empty());
  CHECK(queue.waits());
}

TEST_CASE_FIXTURE(QueueFixture,
                  "output: what waits is handed out once, and never when it may leave") {
  CHECK(queue.TakeBlocked() == nullptr);
  Reply("a", 5);
  const OutputQueue::Blocked* blocked = queue.TakeBlocked();
  REQUIRE(blocked != nullptr);
  CHECK(blocked->partition == &partition);
  CHECK(blocked->gate.index == 5);
  CHECK(queue.TakeBlocked() == nullptr);
}

TEST_CASE_FIXTURE(QueueFixture, "output: sent parts of a reply do not stay before a later one") {
  const uint64_t reservation = queue.Reserve();
  queue.Push("+LATER\r\n");
  const std::string part(3000, 'x');
  for (int i = 0; i < 15; ++i) {
    queue.FillPart(reservation, part);
    REQUIRE(queue.Ready() == part);
    queue.Consume(part.size());
  }
  CHECK(queue.buffer().capacity() < 3 * part.size());
  REQUIRE(queue.Fill(reservation, "end"));
  CHECK(queue.Ready() == "end+LATER\r\n");
}

TEST_CASE_FIXTURE(QueueFixture, "output: a failed reply is nothing to wait for") {
  Reply("a", 5);
  queue.Fail({&partition, 4, "-E\r\n"});
  CHECK(queue.TakeBlocked() == nullptr);  // Also while the socket is full, and Ready not asked.
  CHECK(queue.Ready() == "-E\r\n");
}

TEST_CASE_FIXTURE(QueueFixture,
                  "output: failing replaces each reply above, leaves those below and keeps order") {
  Reply("one", 3);
  Reply("two", 5);
  Reply("three", 5);
  const uint64_t place = queue.Reserve();
  Reply("four", 6);
  queue.buffer() += "half";
  queue.Fail({&partition, 3, "-E\r\n"});
  queue.Discard();
  CHECK(queue.Ready().empty());  // "one" waits still.
  queue.Fail({&partition, 0, "-F\r\n"});
  CHECK(queue.Ready() == "-F\r\n-E\r\n-E\r\n");
  REQUIRE(queue.Fill(place, "place"));
  CHECK(queue.Ready() == "-F\r\n-E\r\n-E\r\nplace-E\r\n");
  queue.Consume(queue.Ready().size());
  CHECK(queue.empty());
  CHECK(queue.size() == 0);
}

TEST_CASE_FIXTURE(QueueFixture, "output: a read that waits for its round fails with leadership") {
  partition.state().Start(
      {.snapshot = {.last = {},
                    .configuration = {.voters = {1, 2, 3}, .outgoing = {}, .learners = {}}}},
      nobody, log, nobody);
  queue.buffer() += "value";
  queue.Close(&partition, {.index = 0, .read = 7});
  queue.Fail({&partition, raft::kIndexMax, "-E\r\n"});
  CHECK(queue.TakeBlocked() == nullptr);
  CHECK(queue.Ready() == "-E\r\n");
}

TEST_CASE_FIXTURE(QueueFixture, "output: places are filled in any order and leave in theirs") {
  const uint64_t first = queue.Reserve();
  Reply("between", 0);
  const uint64_t second = queue.Reserve();
  REQUIRE(queue.Fill(second, "second"));
  CHECK(queue.Ready().empty());
  CHECK(queue.size() == 13);
  REQUIRE(queue.Fill(first, "first"));
  CHECK(queue.Ready() == "firstbetweensecond");
  queue.Consume(18);
  CHECK(queue.empty());
}

TEST_CASE_FIXTURE(QueueFixture, "output: a large reply between others leaves from its own buffer") {
  std::string large(5'000'000, 'x');
  large.reserve(large.size() + 100);
  const void* const buffer = large.data();
  const std::string expected = "before" + large + "after";
  Reply("sentbefore", 0);
  queue.Consume(4);
  const uint64_t reservation = queue.Reserve();
  Reply("after", 0);
  Reply("gated", 5);
  REQUIRE(queue.Fill(reservation, std::move(large)));
  CHECK((queue.Ready() == expected));

  queue.Consume(2);
  size_t begin = 0;
  const std::string taken = queue.TakeReady(begin);
  CHECK(static_cast<const void*>(taken.data()) == buffer);
  CHECK((taken.substr(begin) == expected.substr(2)));
  CHECK(queue.Ready().empty());
  CHECK(queue.size() == 5);
  queue.Fail({&partition, 0, "-E\r\n"});
  CHECK(queue.Ready() == "-E\r\n");
}

TEST_CASE_FIXTURE(QueueFixture,
                  "output: a hundred thousand places are filled from the back in no time") {
  std::vector<uint64_t> places;
  for (int i = 0; i < 100'000; ++i) {
    places.push_back(queue.Reserve());
    Reply(".", 0);
  }
  CHECK(queue.Ready().empty());
  for (auto place = places.rbegin(); place != places.rend(); ++place)
    REQUIRE(queue.Fill(*place, "x"));
  CHECK_FALSE(queue.Fill(places.front(), "again"));
  CHECK(queue.Ready().size() == 200'000);
}

TEST_CASE_FIXTURE(QueueFixture, "output: when a partition goes away its replies stop asking it") {
  Partition other(Options(), nobody, nobody);
  Reply("a", 5);
  queue.buffer() += "b";
  queue.Close(&other, {.index = 5, .read = 0});
  Reply("c", 0);
  queue.Fail({&partition, 0, "-E\r\n", /*closing=*/true});
  CHECK(queue.Ready() == "-E\r\n");
  queue.Fail({&other, 0, "-F\r\n", /*closing=*/true});
  CHECK(queue.Ready() == "-E\r\n-F\r\nc");
}

}  // namespace server
