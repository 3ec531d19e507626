#include <random>

#include "storage/keyspace/note.h"
#include "storage/rdb/crc64.h"
#include "storage/rdb/listpack.h"
#include "storage/rdb/reader.h"
#include "storage/rdb/writer.h"
#include "tests/harness/seed.h"
#include "tests/unit/interop/loading.h"

namespace server {
namespace {

std::string ListpackString(std::initializer_list<std::string_view> elements) {
  storage::rdb::ListpackWriter writer;
  for (const std::string_view element : elements) writer.Append(element);
  std::string bytes;
  storage::rdb::AppendString(bytes, writer.Finish());
  return bytes;
}

// Each server wrote both files in one session. The append-only file shows the commands.
TEST_CASE("rdb file: the RDB and append-only files of real servers give the same data") {
  for (const std::string peer : {"redis-6.2", "redis-7.0", "redis-8.8", "valkey-9.1"}) {
    CAPTURE(peer);
    const RedisData rdb = Loaded(LoadPath(LOOM_CORPUS "/rdb_file/" + peer + ".rdb"));
    const RedisData aof = Loaded(LoadPath(LOOM_CORPUS "/aof_file/" + peer + ".aof"));
    CHECK(DigestOf(rdb) == DigestOf(aof));
    CHECK(rdb.libraries == aof.libraries);
    CHECK(rdb.libraries.contains("lib") == (peer != "redis-6.2"));
    CHECK(ItemOf(rdb, "later").expire_at_ms() == 4102444800000);
    CHECK(ItemOf(rdb, "counter", 3).string() == "2");
    if (peer > "redis-8") CHECK(ItemOf(rdb, "fields", 3).hash().Deadline("a") == 4102444800000);
  }
}

TEST_CASE("rdb file: versions 1 to 4 have old encodings, deadlines in seconds and no checksum") {
  const std::string records =
      "\376\0\375\2\0\0\0\0\1a\300\7"
      "\1\1l\2\1x\1y"
      "\3\1z\2\1m\0031.5\1n\376"
      "\11\1h\7\1\1f\1\0v\377\377"s;
  for (const char* header : {"REDIS0001", "REDIS0002", "REDIS0003", "REDIS0004"}) {
    CHECK(DigestOf(Loaded(LoadBytes(header + records))) ==
          DigestAfter({"set a 7 pxat 2000", "rpush l x y", "zadd z 1.5 m inf n", "hset h f v"}));
  }
}

TEST_CASE("rdb file: every truncation and every changed byte is refused") {
  std::ifstream file(LOOM_CORPUS "/rdb_file/redis-8.8.rdb");
  const std::string bytes(std::istreambuf_iterator<char>(file), {});
  REQUIRE(LoadBytes(bytes));
  for (size_t at = 0; at < bytes.size(); ++at) {
    CAPTURE(at);
    CheckRefused(LoadBytes(bytes.substr(0, at)), at < 5 ? "offset 0" : "truncated");
    std::string changed = bytes;
    changed[at] ^= 4;
    CheckRefused(LoadBytes(changed), "offset ");
  }
}

TEST_CASE("rdb file: only a replica keeps expired keys") {
  const std::string file = Rdb("\374\5\0\0\0\0\0\0\0\0\1a\1x\0\1b\1y"s);
  const RedisData data = Loaded(LoadBytes(file, {.now_ms = 6, .memory = base::kUnlimitedMemory}));
  CHECK(DigestOf(data) == DigestAfter({"set b y"}));
  CHECK(data.expired_keys == 1);
  CHECK(Loaded(
            LoadBytes(file, {.now_ms = 6, .keeps_expired = true, .memory = base::kUnlimitedMemory}))
            .keyspace->size() == 2);
}

TEST_CASE("rdb file: tags belong to the next key only") {
  const std::string tags = "\372\16loomcache-tags\4\1t\300\7";
  const RedisData data = Loaded(LoadBytes(Rdb(tags + "\374\5\0\0\0\0\0\0\0\0\1a\1x\0\1b\1y"s)));
  CHECK(ItemOf(data, "a").note().tags.bytes() == "\1t\0017");
  CHECK(ItemOf(data, "a").expire_at_ms() == 5);
  CHECK_FALSE(ItemOf(data, "b").has_note());
  int found = 0;
  data.keyspace->database(0).ScanTagged("7", 0,
                                        [&](const storage::ItemHead&) { return ++found > 0; });
  CHECK(found == 1);
}

TEST_CASE("rdb file: an empty or truncated tag is refused") {
  CheckRefused(LoadBytes(Rdb("\372\16loomcache-tags\1\0\0\1a\1x"s)), "damaged");
  CheckRefused(LoadBytes(Rdb("\372\16loomcache-tags\2\5t\0\1a\1x"s)), "damaged");
}

std::string DefinitionField(std::string_view command) {
  const auto counted = [](const std::string& text) {
    return static_cast<char>(text.size()) + text;
  };
  const std::vector<std::string> words = resp::SplitArgs(command).value();
  std::string value;
  for (const std::string& word : words) value += counted(word);
  return "\372" + counted("loomcache-definition") + counted(value);
}

TEST_CASE("rdb file: a definition replaces an index or alias of its name") {
  std::string fields;
  for (const char* command : {"FT.CREATE a SCHEMA x TAG", "FT.CREATE b SCHEMA x TAG",
                              "FT.ALIASADD c a", "FT.ALIASADD d b", "FT.CREATE c SCHEMA y TAG",
                              "FT.ALIASADD b a", "FT.CREATE a SCHEMA z TAG"})
    fields += DefinitionField(command);
  const DefiningCommands expected = {{"FT.CREATE", "a", "SCHEMA", "z", "TAG"},
                                     {"FT.CREATE", "c", "SCHEMA", "y", "TAG"},
                                     {"FT.ALIASADD", "b", "a"}};
  CHECK(Loaded(LoadBytes(Rdb(fields))).indexes.Commands() == expected);
}

TEST_CASE(
    "rdb file: an unknown definition is skipped with a warning, and a truncated one refused") {
  const std::pair<std::string, std::string> cases[] = {
      {"FLUSHALL SYNC", "unknown kind"},
      {"FT.DROPINDEX a DD", "defines no index"},
      {"FT.CREATE a SCHEMA x GEOSHAPE", "GEOSHAPE"},
      {"FT.ALIASADD a b", "Unknown index"},
      {"", "no name"}};
  for (const auto& [command, warning] : cases) {
    const RedisData data = Loaded(LoadBytes(Rdb(DefinitionField(command) + "\0\1a\1x"s)));
    CHECK(data.keyspace->size() == 1);
    CHECK(data.indexes.Commands().empty());
    CHECK(data.warnings.at(0).find(warning) != std::string::npos);
  }
  CheckRefused(LoadBytes(Rdb("\372\24loomcache-definition\2\5t"s)), "damaged");
}

TEST_CASE("rdb file: a file with only some slots loads with a warning") {
  const RedisData data = Loaded(LoadBytes(Rdb("\372\17loomcache-slots\0040-99\0\1a\1x"s)));
  REQUIRE(data.warnings.size() == 1);
  CHECK(data.warnings[0].find("only the slots \"0-99\"") != std::string::npos);
}

TEST_CASE("rdb file: idle time and frequency apply to the next key only") {
  const std::string file = Rdb("\370\50\371\77\0\1a\1x\0\1b\1y"s);
  storage::AccessClock clock;
  clock.SetTime(1'700'000'000'000);
  RedisData data =
      Loaded(LoadBytes(file, {.access_clock = clock, .memory = base::kUnlimitedMemory}));
  CHECK(clock.IdleSeconds(ItemOf(data, "a").access()) == 40);
  CHECK(clock.IdleSeconds(ItemOf(data, "b").access()) == 0);
  clock.kind = storage::AccessClock::Kind::kFrequency;
  data = Loaded(LoadBytes(file, {.access_clock = clock, .memory = base::kUnlimitedMemory}));
  CHECK(clock.Frequency(ItemOf(data, "a").access()) == 63);
  CHECK(clock.Frequency(ItemOf(data, "b").access()) == 5);
}

TEST_CASE("rdb file: records without a counterpart here are skipped with one warning") {
  const auto check = [](const std::string& record, const char* header) {
    const RedisData data =
        Loaded(LoadBytes(Rdb("\364\1\2\3" + record + record + "\0\1a\1x"s, header)));
    CHECK(DigestOf(data) == DigestAfter({"set a x"}));
    CHECK(data.warnings.size() == 1);
  };
  check("\367\201moduleid\2\2\1\7\3four\4eight...\5\2hi\0"s, "REDIS0009");
  check("\363\1spec\2\7\0"s, "REDIS0013");
  check("\361", "REDIS0017");
  check("\363\3job\2\1\2\5\6", "VALKEY080");
  check("\2\1e\0\20\1h"s + ListpackString({}), "REDIS0010");
}

TEST_CASE("rdb file: scripts and the stream's database need no position") {
  const RedisData data = Loaded(LoadBytes(Rdb("\372\3lua\6return\372\16repl-stream-db\300\3")));
  CHECK(data.scripts == std::vector{"return"s});
  CHECK(data.stream_database == 3);
  CHECK_FALSE(data.position);
}

TEST_CASE("rdb file: hashes with a template become ordinary hashes") {
  const auto load = [](const std::string& keys) {
    return LoadBytes(Rdb("\362\7\2\1a\1b" + keys, "REDIS0015"));
  };
  CHECK(DigestOf(Loaded(load("\40\1h\7\1x\1y\36\1i" + ListpackString({"7", "1", "2"})))) ==
        DigestAfter({"hset h a x b y", "hset i a 1 b 2"}));
  CheckRefused(load("\40\1h\6\1x\1y"), "damaged");
  CheckRefused(load("\36\1i" + ListpackString({"7", "1", "2", "3"})), "damaged");
}

TEST_CASE("rdb file: listpacks are sorted, checked for duplicates and held to the thresholds") {
  const std::string pairs = ListpackString({"a", "2", "b", "1"});
  const RedisData data =
      Loaded(LoadBytes(Rdb("\21\1z" + pairs + "\20\1h" + pairs),
                       {.thresholds = {.hash_entries_max = 1}, .memory = base::kUnlimitedMemory}));
  CHECK(DigestOf(data) == DigestAfter({"zadd z 2 a 1 b", "hset h a 2 b 1"}));
  CHECK_FALSE(ItemOf(data, "h").hash().packed());
  for (const char* key : {"\20\1k", "\21\1k"}) {
    CheckRefused(LoadBytes(Rdb(key + ListpackString({"a", "1", "a", "2"}))),
                 "offset 9: the value of key \"k\" in database 0 is damaged");
  }
}

TEST_CASE("rdb file: a stream's entries overrule its stored length and last id") {
  const std::string node = "\20\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\1"s +
                           ListpackString({"1", "0", "1", "f", "0", "2", "0", "0", "v", "4"});
  for (const std::string& counters : {"\1\1\1"s, "\3\1\1"s, "\0\1\1"s, "\1\1\0"s}) {
    CHECK(DigestOf(Loaded(LoadBytes(Rdb("\17\1s\1" + node + counters + '\0')))) ==
          DigestAfter({"xadd s 1-1 f v"}));
  }
  const std::string ownerless = "\1\1g\0\0\1"s + std::string(24, '\1') + "\1\0"s;
  CheckRefused(LoadBytes(Rdb("\17\1s\1" + node + "\1\1\1" + ownerless)), "rebuild that key");
}

TEST_CASE("rdb file: an error names the offset, the key and the way out") {
  CheckRefused(LoadBytes(Rdb("\0\1\n\1x\0\1\n\1y"s)),
               R"(offset 14: key "\n" in database 0 occurs twice; restore)");
  CheckRefused(LoadBytes(Rdb("\7\1j\201\x4d\x20\xc1\xf9\x36\x0f\x10\x08")), "TSDB-TYPE; delete");
  CheckRefused(LoadBytes(Rdb("\143\101\1" + std::string(257, 'k'))), "k\"... (257 bytes)");
  CheckRefused(LoadBytes(Rdb("\376\20"), {.databases = 16, .memory = base::kUnlimitedMemory}),
               "raise it to at least 17");
  CheckRefused(LoadBytes(Rdb("\376\104\1")), "SWAPDB");
  CheckRefused(LoadBytes(Rdb("\366")), "unknown opcode 246");
  CheckRefused(LoadBytes(Rdb("\365\1x")), "function library");
  CheckRefused(LoadBytes("\x1f\x8b\x08"), "gzip; decompress");
  CheckRefused(LoadBytes("REDIS_URL=x"), "not an RDB file");
}

TEST_CASE("rdb file: a forged length reads nothing more") {
  const MemoryFile file(Rdb("\0\1a\200\20\0\0\0"s + std::string(2 << 20, 'x')));
  LoadProgress progress;
  CheckRefused(LoadRdb(file, {.memory = base::kUnlimitedMemory}, progress),
               "in the value of key \"a\"");
  CHECK(progress.bytes < 1 << 20);
}

TEST_CASE("rdb file: the fast checksum and decompression agree with the plain ones") {
  namespace rdb = storage::rdb;
  const uint64_t seed = tests::Seed(1);
  CAPTURE(seed);
  std::mt19937_64 random(seed);
  for (size_t size = 0; size < 700; ++size) {
    const size_t period = 1 + random() % 40;
    std::string text;
    uint64_t crc = size;
    for (size_t i = 0; i < size; ++i) {
      text += i < period || random() % 50 == 0 ? static_cast<char>(random()) : text[i - period];
      crc = rdb::Crc64(text.substr(i), crc);
    }
    CHECK(rdb::Crc64(text, size) == crc);
    CHECK(rdb::Crc64OfZeros(size, crc) == rdb::Crc64(std::string(size, '\0'), crc));
    std::string encoded;
    rdb::AppendString(encoded, text);
    CHECK(rdb::Reader(encoded).TakeString() == text);
  }
}

}  // namespace
}  // namespace server
