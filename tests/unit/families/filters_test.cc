// Bloom filters, cuckoo filters and count-min sketches.
#include <doctest/doctest.h>

#include <memory_resource>
#include <random>

#include "server/families/sketches/bloom/bloom_filter.h"
#include "server/families/sketches/count_min/count_min_sketch.h"
#include "server/families/sketches/cuckoo/cuckoo_filter.h"
#include "storage/rdb/module_data.h"
#include "tests/compatibility/families/redis_filters.h"
#include "tests/harness/seed.h"
#include "tests/unit/families/sketch_harness.h"

namespace server::filters {
namespace {

using sketch_tests::FromHex;

Words WithItems(Words words, const std::string& prefix, int count) {
  for (int i = 0; i < count; ++i) words.push_back(prefix + std::to_string(i));
  return words;
}

// The elements of an array of one-digit integers.
std::string Digits(const std::string& reply) {
  std::string digits;
  for (size_t at = reply.find(':'); at != std::string::npos; at = reply.find(':', at + 1))
    digits += reply[at + 1];
  return digits;
}

storage::FamilyValue& ValueOf(Replica& replica, std::string_view key) {
  return replica.keyspace.database(0).FindLoaded(replica.keyspace.Hash(key))->family();
}

std::string Contents(const storage::FamilyValue& value) {
  std::string bytes;
  value.Digest([&](std::string_view piece) { bytes += piece; });
  return bytes;
}

// Redis's payload must load to the value of "k", and "k" must be written as Redis wrote it.
void CheckAgainstRedis(Replica& replica, std::string_view hex, bool is_compressed = false) {
  const std::string payload = FromHex(hex);
  REQUIRE(replica.Lead({"restore", "redis", "0", payload}) == "+OK\r\n");
  CHECK(Contents(ValueOf(replica, "k")) == Contents(ValueOf(replica, "redis")));
  std::string written = "\x07";
  storage::rdb::Output output(written, storage::rdb::Compression::kNone);
  AppendModuleValue(ValueOf(replica, "k"), output);
  const size_t compared =
      is_compressed ? 18 : payload.size() - 10;  // Without version and checksum.
  CHECK(written.substr(0, compared) == payload.substr(0, compared));
}

// Copies "k" to "copy". `family` is "bf" or "cf".
void CopyInPieces(Replica& replica, const std::string& family) {
  for (std::string iterator = "0";;) {
    const std::string reply = replica.Lead({family + ".scandump", "k", iterator});
    const size_t end = reply.find('\r', 5);
    iterator = reply.substr(5, end - 5);
    if (iterator == "0") return;
    const size_t data = reply.find('\n', end + 2) + 1;
    REQUIRE(replica.Lead({family + ".loadchunk", "copy", iterator,
                          reply.substr(data, reply.size() - data - 2)}) == "+OK\r\n");
  }
}

TEST_CASE("bloom: the same commands give the same bytes and replies as in Redis") {
  Replica replica(1);
  replica.Lead(WithItems({"bf.madd", "k"}, "item-", 300));
  CheckAgainstRedis(replica, redis_filters::kBloomPayload);
  CHECK(Digits(replica.Lead(WithItems(WithItems({"bf.mexists", "k"}, "item-", 20), "other-",
                                      300))) == redis_filters::kBloomMatches);
  CHECK(replica.Lead({"bf.card", "k"}) == ":299\r\n");
  CHECK(replica.Lead({"bf.info", "k"}) ==
        "*10\r\n+Capacity\r\n:300\r\n+Size\r\n:616\r\n+Number of filters\r\n:2\r\n"
        "+Number of items inserted\r\n:299\r\n+Expansion rate\r\n:2\r\n");
  CHECK(replica.Lead({"bf.info", "k", "SIZE"}) == "*1\r\n:616\r\n");
  CHECK(replica.Lead({"bf.info", "k", "SIZE"}, 3) == "%1\r\n+Size\r\n:616\r\n");
}

TEST_CASE("cuckoo: the same commands give the same bytes and replies as in Redis") {
  Replica replica(1);
  replica.Lead({"cf.reserve", "k", "128"});
  replica.Lead(WithItems({"cf.insert", "k", "ITEMS"}, "item-", 300));
  CHECK(replica.Lead({"cf.del", "k", "item-7"}) == ":1\r\n");
  CheckAgainstRedis(replica, redis_filters::kCuckooPayload);
  CHECK(Digits(replica.Lead(WithItems(WithItems({"cf.mexists", "k"}, "item-", 20), "other-",
                                      300))) == redis_filters::kCuckooMatches);
  CHECK(replica.Lead({"cf.info", "k"}).starts_with("*16\r\n+Size\r\n:472\r\n"));
}

TEST_CASE("count-min: the same commands give the same counters and replies as in Redis") {
  Replica replica(1);
  replica.Lead({"cms.initbydim", "k", "50", "4"});
  for (int i = 0; i < 300; ++i)
    replica.Lead({"cms.incrby", "k", "item-" + std::to_string(i), std::to_string(i % 7 + 1)});
  CheckAgainstRedis(replica, redis_filters::kCountMinPayload, /*is_compressed=*/true);
  CHECK(replica.Lead({"cms.query", "k", "item-0", "item-2", "other-0"}) ==
        "*3\r\n:19\r\n:10\r\n:29\r\n");
  replica.Lead({"cms.initbyprob", "p", "0.001", "0.01"});
  CHECK(replica.Lead({"cms.info", "p"}, 3) ==
        "%3\r\n+width\r\n:2000\r\n+depth\r\n:7\r\n+count\r\n:0\r\n");
}

TEST_CASE("filters: SCANDUMP gives the pieces of the examples in Redis's command reference") {
  Replica replica(1);
  replica.Lead({"bf.reserve", "b", "0.1", "10"});
  replica.Lead({"bf.add", "b", "item1"});
  const std::string header = FromHex(
      "0100000000000000010000000500000002000000080000000000000040000000000000000100000000000000"
      "9a9999999999a93f4af7d49edef01840050000000a0000000000000000");
  CHECK(replica.Lead({"bf.scandump", "b", "0"}) == "*2\r\n:1\r\n$73\r\n" + header + "\r\n");
  CHECK(replica.Lead({"bf.scandump", "b", "1"}) ==
        "*2\r\n:9\r\n$8\r\n" + FromHex("0108008000042000") + "\r\n");
  CHECK(replica.Lead({"bf.scandump", "b", "9"}) == "*2\r\n:0\r\n$0\r\n\r\n");

  CHECK(replica.Lead({"cf.loadchunk", "c", "1",
                      FromHex("0100000000000000040000000000000000000000000000000100000000000000"
                              "020014000100389ae0d8c37f0000")}) == "+OK\r\n");
  CHECK(replica.Lead({"cf.loadchunk", "c", "9", FromHex("0000000007000000")}) == "+OK\r\n");
  CHECK(replica.Lead({"cf.exists", "c", "item1"}) == ":1\r\n");
  CHECK(replica.Lead({"cf.scandump", "c", "9"}) == "*2\r\n:0\r\n$-1\r\n");
}

TEST_CASE("filters: SCANDUMP and LOADCHUNK copy filters of many pages or many tables") {
  for (const Words& create : std::vector<Words>{{"bf.reserve", "k", "0.01", "1000000"},
                                                {"bf.reserve", "k", "0.01", "3"},
                                                {"cf.reserve", "k", "2000000", "bucketsize", "3"},
                                                {"cf.reserve", "k", "8", "expansion", "3"}}) {
    Replica replica(1);
    const std::string family = create[0].substr(0, 2);
    replica.Lead(create);
    replica.Lead(WithItems({family + ".insert", "k", "items"}, "i", 1000));
    CopyInPieces(replica, family);
    CHECK((Contents(ValueOf(replica, "k")) == Contents(ValueOf(replica, "copy"))));
    CHECK(Digits(replica.Lead(WithItems({family + ".mexists", "copy"}, "i", 1000))) ==
          std::string(1000, '1'));
  }
}

TEST_CASE("filters: a full filter refuses new items, and what changes nothing is not logged") {
  Replica replica(1);
  replica.Lead({"bf.reserve", "b", "0.001", "2", "nonscaling"});
  CHECK(replica.Lead({"bf.madd", "b", "x", "y", "z"}, 3) ==
        "*3\r\n#t\r\n#t\r\n-ERR non scaling filter is full\r\n");
  replica.Lead({"cf.reserve", "c", "4", "expansion", "0"});
  replica.Lead(WithItems({"cf.insert", "c", "items"}, "i", 50));
  replica.Lead({"cf.reserve", "grown", "4"});
  replica.Lead(WithItems({"cf.insert", "grown", "items"}, "i", 200));
  replica.log.Take();
  CHECK(replica.Lead({"bf.add", "b", "x"}) == ":0\r\n");
  CHECK(replica.Lead({"bf.add", "b", "z"}) == "-ERR non scaling filter is full\r\n");
  CHECK(replica.Lead({"cf.add", "c", "z"}) == "-Filter is full\r\n");
  CHECK(replica.Lead({"cf.insertnx", "c", "items", "i0", "z"}) == "*2\r\n:0\r\n:-1\r\n");
  CHECK(replica.Lead({"cf.add", "grown", "z"}) == "-Maximum expansions reached\r\n");
  CHECK(replica.log.Take().empty());
}

TEST_CASE("filters: a command with bad arguments replies with an error and changes nothing") {
  Replica replica(1);
  replica.Lead({"bf.add", "b", "x"});
  replica.Lead({"cf.add", "c", "x"});
  replica.Lead({"cms.initbydim", "s", "10", "2"});
  replica.Lead({"cms.initbydim", "t", "11", "2"});
  replica.Lead({"cms.incrby", "s", "x", "2"});
  replica.log.Take();
  // clang-format off
  const std::vector<Words> refused = {
      {"bf.reserve", "b", "0.1", "1"}, {"bf.reserve", "k", "1", "1"},
      {"bf.reserve", "k", "0.1", "0"}, {"bf.reserve", "k", "1e-300", "1000000000"},
      {"bf.reserve", "k", "0.1", "1", "expansion"},
      {"bf.reserve", "k", "0.1", "1", "nonscaling", "expansion", "2"},
      {"bf.insert", "k", "nocreate", "items", "x"}, {"bf.insert", "k", "nocreate", "items"},
      {"bf.add", "c", "x"}, {"bf.info", "b", "other"}, {"bf.loadchunk", "k", "1", "x"},
      {"bf.loadchunk", "b", "146", "xx"}, {"bf.loadchunk", "b", "-9223372036854775808", "x"},
      {"cf.reserve", "k", "3"}, {"cf.reserve", "k", "1073741824"},
      {"cf.reserve", "k", "100", "bucketsize", "0"}, {"cf.insert", "k", "nocreate", "capacity"},
      {"cf.del", "k", "x"}, {"cf.loadchunk", "k", "1", std::string(38, '\0')},
      {"cms.initbydim", "k", "4611686018427387904", "4"}, {"cms.initbyprob", "k", "1e-320", "0.5"},
      {"cms.incrby", "s", "x", "1", "y", "-1"}, {"cms.incrby", "s", "x", "1", "y"},
      {"cms.merge", "s", "1", "t"}, {"cms.merge", "s", "2", "s"}, {"cms.merge", "s", "1", "k"},
      {"cms.merge", "s", "1", "s", "weights"}, {"cms.merge", "s", "1", "s", "weights", "-1"},
      {"cms.merge", "s", "1", "s", "weights", "9223372036854775807"}};
  // clang-format on
  for (size_t i = 0; i < refused.size(); ++i) {
    CAPTURE(i);
    CHECK(replica.Lead(refused[i]).starts_with("-"));
    CHECK(replica.log.Take().empty());
  }
}

TEST_CASE("count-min: MERGE stores the weighted sum, and counters stop at their maximum") {
  Replica replica(1);
  for (const char* key : {"a", "b"}) replica.Lead({"cms.initbydim", key, "9000", "3"});
  replica.Lead({"cms.incrby", "a", "x", "5", "y", "1"});
  replica.Lead({"cms.incrby", "b", "x", "2"});
  CHECK(replica.Lead({"cms.merge", "a", "2", "a", "b", "WEIGHTS", "3", "-1"}) == "+OK\r\n");
  CHECK(replica.Lead({"cms.query", "a", "x", "y"}) == "*2\r\n:13\r\n:3\r\n");
  CHECK(ValueOf(replica, "a").size() == 16);
  CHECK(replica.Lead({"cms.incrby", "a", "x", "9223372036854775807", "y", "1"}) ==
        "*2\r\n-CMS: INCRBY overflow\r\n:4\r\n");
  CHECK(replica.Lead({"cms.query", "a", "x"}) == "*1\r\n:4294967295\r\n");
}

TEST_CASE("cuckoo: no item is lost while the filter grows and shrinks, and all can be undone") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  std::mt19937_64 random(seed);
  const auto filter = cuckoo::CuckooFilter::Create(
      {.buckets = 16, .bucket_size = 1 + random() % 4, .expansion = 1 + random() % 2});
  const std::string before = Contents(*filter);
  std::pmr::monotonic_buffer_resource arena;
  storage::Journal<storage::FamilyValue> journal(arena);
  filter->set_journal(&journal);
  std::vector<cuckoo::CuckooFilter::Hash> present;
  for (int step = 0; step < 2000 || !present.empty(); ++step) {
    if (present.empty() || (step < 2000 && random() % 3 != 0)) {
      present.push_back(cuckoo::CuckooFilter::Hash::Of(std::to_string(random())));
      cuckoo::CuckooFilter::Batch batch(*filter);
      REQUIRE(batch.Add(present.back()));
      filter->Insert(batch);
      continue;
    }
    std::swap(present[random() % present.size()], present.back());
    const auto slot = filter->Find(present.back());
    REQUIRE(slot.has_value());
    filter->Delete(*slot);
    present.pop_back();
  }
  CHECK(filter->table_count() == 1);
  filter->set_journal(nullptr);
  journal.Undo(*filter);
  CHECK(Contents(*filter) == before);
}

TEST_CASE("bloom: the error rate holds while the filter grows") {
  const auto filter = bloom::BloomFilter::Create({});
  for (int i = 0; i < 20'000; ++i) filter->Add(bloom::BloomFilter::Hash("in" + std::to_string(i)));
  int wrong = 0;
  for (int i = 0; i < 20'000; ++i)
    wrong += filter->Contains(bloom::BloomFilter::Hash("out" + std::to_string(i))) ? 1 : 0;
  CHECK(wrong < 300);  // 1 % and the variance of small layers.
}

TEST_CASE("filters: a small change leaves the bytes of most chunks as they were") {
  Replica replica(1);
  const auto changed_by = [&replica](const Words& create, const Words& change) {
    replica.Lead({"del", "k"});
    replica.Lead(create);
    const storage::FamilyValuePtr before = ValueOf(replica, "k").Clone();
    REQUIRE(before->chunk_count() > 30);
    replica.Lead(change);
    return sketch_tests::CountChangedChunks(*before, ValueOf(replica, "k"));
  };
  CHECK(changed_by({"cms.initbydim", "k", "100000", "3"}, {"cms.incrby", "k", "x", "1"}) == 3);
  CHECK(changed_by({"cf.reserve", "k", "1000000"}, {"cf.add", "k", "x"}) == 1);
  CHECK(changed_by({"bf.reserve", "k", "0.01", "1000000"}, {"bf.add", "k", "x"}) <= 8);  // Hashes.
}

TEST_CASE("bloom: a master's item for a full filter does not stop replication") {
  Replica replica(1);
  replica.Lead({"bf.insert", "k", "capacity", "1", "nonscaling", "items", "x"});
  CHECK(replica.Follow({"bf.add", "k", "y"}) == ":0\r\n");
  CHECK(replica.Lead({"bf.card", "k"}) == ":1\r\n");
}

TEST_CASE("filters: a damaged payload is refused, or gives a value that can be stored") {
  for (const std::string_view hex : {redis_filters::kBloomPayload, redis_filters::kCuckooPayload,
                                     redis_filters::kCountMinPayload}) {
    const std::string payload = FromHex(hex);
    for (size_t at = 10; at < payload.size(); ++at) {
      for (const int byte : {0x00, 0x01, 0x3f, 0x81}) {
        std::string damaged = payload.substr(1);
        damaged[at - 1] = static_cast<char>(byte);
        storage::rdb::Reader in(damaged);
        const uint64_t id = in.TakeLength();
        const storage::FamilyValuePtr value = TakeModuleValue(id, in);
        if (value != nullptr) CHECK(Contents(*value->Clone()) == Contents(*value));
      }
    }
  }
}

}  // namespace
}  // namespace server::filters
