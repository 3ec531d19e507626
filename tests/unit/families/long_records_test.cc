#include "storage/keyspace/long_records.h"

#include "storage/keyspace/digest_walk.h"
#include "storage/keyspace/value_filler.h"
#include "storage/keyspace/value_parser.h"
#include "tests/unit/commands/commands_harness.h"
#include "tests/unit/fixed_budget.h"

namespace server::long_records {
namespace {

constexpr size_t kLongBytes = 2 << 20;

struct Way {
  std::vector<Words> add;
  Words remove;
};

// Each leaves a short element behind.
std::vector<Way> Ways() {
  const std::string text(kLongBytes, 'x');
  const std::string json = '"' + text + '"';
  const Words vector = {"vadd", "k", "values", "1", "1", "a"};
  return {
      {{{"rpush", "k", "a", text}}, {"rpop", "k"}},
      {{{"sadd", "k", "a", text}}, {"srem", "k", text}},
      {{{"zadd", "k", "1", "a", "2", text}}, {"zrem", "k", text}},
      {{{"hset", "k", "a", "1", "b", text}}, {"hset", "k", "b", "2"}},
      {{{"hset", "k", "a", "1", text, "2"}}, {"hdel", "k", text}},
      {{{"xadd", "k", "1", "a", "1"}, {"xadd", "k", "2", "a", text}}, {"xdel", "k", "2"}},
      {{{"json.set", "k", "$", json}}, {"json.set", "k", "$", "1"}},
      {{{"json.set", "k", "$", "[1," + json + "," + json + "]"}}, {"json.del", "k", "$[1:]"}},
      {{{"topk.reserve", "k", "1"}, {"topk.add", "k", text}}, {"topk.incrby", "k", "a", "9"}},
      {{vector, {"vsetattr", "k", "a", json}}, {"vsetattr", "k", "a", ""}},
  };
}

void Succeed(Replica& replica, const Words& words) {
  const std::string reply = replica.Lead(words);
  REQUIRE_MESSAGE(!reply.starts_with('-'), words[0], ": ", reply);
}

size_t ReviewedBytes(Replica& replica) {
  for (int round = 0; round < 20; ++round) replica.keyspace.ReviewLongRecords();
  return replica.keyspace.record_memory().to_read;
}

TEST_CASE("long records: a keyspace knows what its parsers hold, until the element is gone") {
  for (const Way& way : Ways()) {
    CAPTURE(way.add.back()[0]);
    Replica replica(1);
    for (const Words& words : way.add) Succeed(replica, words);
    const size_t bytes = replica.keyspace.record_memory().to_read;
    CHECK(ReviewedBytes(replica) == bytes);
    CHECK(bytes < 16 * kLongBytes);

    const storage::Item& item =
        *replica.keyspace.database(0).FindLoaded(replica.keyspace.Hash("k"));
    const auto frozen = storage::FrozenValue::Freeze(replica.keyspace, item);
    storage::PartialValue value;
    storage::ValueFiller filler(value, /*hash_seed=*/2);
    storage::ValueParser parser(filler, /*size=*/0);
    size_t pending_max = 0;
    for (bool ended = false; !ended;) {
      std::string piece;
      ended = frozen->Encode(64 << 10, piece);
      REQUIRE(parser.Add(piece));
      pending_max = std::max(pending_max, parser.pending_bytes());
    }
    CHECK(pending_max > kLongBytes);
    CHECK(pending_max <= bytes + item.memory_bytes());

    Succeed(replica, way.remove);
    CHECK(ReviewedBytes(replica) == 0);
  }
}

TEST_CASE("long records: ordinary elements beside a long one do not count") {
  const std::string text(kLongBytes, 'x');
  const std::string usual = '"' + std::string(3000, 'x') + '"';
  Replica replica(1);
  Succeed(replica, {"json.set", "json", "$", "[]"});
  for (int i = 0; i < 5000; ++i) {
    Succeed(replica, {"json.arrappend", "json", "$", usual});
    Succeed(replica, {"rpush", "list", usual});
  }
  CHECK(ReviewedBytes(replica) == 0);
  Succeed(replica, {"json.arrappend", "json", "$", '"' + text + '"'});
  Succeed(replica, {"rpush", "list", text});
  CHECK(ReviewedBytes(replica) < 4 * kLongBytes);
  Succeed(replica, {"json.del", "json", "$[-1]"});
  Succeed(replica, {"rpop", "list"});
  CHECK(ReviewedBytes(replica) == 0);
}

TEST_CASE("long records: they are followed through renaming, and through other databases") {
  Replica replica(1);
  const std::string text(storage::kLongRecordBytes, 'x');
  for (int key = 0; key < 100; ++key) Succeed(replica, {"sadd", std::to_string(key), text});
  const size_t short_bytes = ReviewedBytes(replica);
  Succeed(replica, {"sadd", "k", text + text + text});
  const size_t bytes = ReviewedBytes(replica);
  CHECK(bytes > 2 * short_bytes);
  for (const Words& words :
       {Words{"rename", "k", "l"}, Words{"move", "l", "1"}, Words{"swapdb", "1", "2"}}) {
    Succeed(replica, words);
    CHECK(ReviewedBytes(replica) == bytes);
  }
  CHECK(replica.Lead({"set", "l", text}, 2, /*database=*/2) == "+OK\r\n");
  CHECK(ReviewedBytes(replica) == short_bytes);
  Succeed(replica, {"flushall"});
  CHECK(ReviewedBytes(replica) == 0);
}

TEST_CASE("long records: a digest waits for their memory, and is lost if that can never come") {
  for (const Way& way : Ways()) {
    CAPTURE(way.add.back()[0]);
    Replica replica(1);
    for (const Words& words : way.add) Succeed(replica, words);
    const auto range_of = [](std::string_view) { return 0; };
    FixedBudget budget(replica.keyspace.record_memory().to_read);
    base::Reservation other(budget, base::MemoryUse::kWork);
    REQUIRE(other.Grow(1));
    storage::DigestWalk walk(replica.keyspace, 1, range_of, budget);
    walk.Step(100 * kLongBytes);
    CHECK(walk.awaits_memory());
    other.ShrinkTo(0);
    walk.Step(100 * kLongBytes);
    REQUIRE(walk.done());
    CHECK(walk.digests()[0] == storage::Digest(replica.keyspace));
    CHECK(budget.held_bytes == 0);

    --budget.bytes_max;
    storage::DigestWalk hopeless(replica.keyspace, 1, range_of, budget);
    hopeless.Step(100 * kLongBytes);
    CHECK(hopeless.lost());
  }
}

}  // namespace
}  // namespace server::long_records
