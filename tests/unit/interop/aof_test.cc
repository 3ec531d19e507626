#include <filesystem>
#include <random>

#include "server/call/command.h"
#include "server/transfer/redis/aof_replay.h"
#include "tests/harness/seed.h"
#include "tests/unit/interop/loading.h"

namespace server {
namespace {

TEST_CASE("aof: a file cut at any byte loads its complete commands and transactions") {
  const std::string first = Aof({"incr a"});
  const std::string bytes =
      first + Aof({"MULTI", "incr a"}) + "#TS:1\r\n" + Aof({"incr a", "EXEC"});
  for (size_t cut = first.size(); cut <= bytes.size(); ++cut) {
    CAPTURE(cut);
    const RedisData data = Loaded(LoadAof(bytes.substr(0, cut)));
    CHECK(ItemOf(data, "a").string() == (cut == bytes.size() ? "3" : "1"));
    CHECK(data.warnings.empty() == (cut == first.size() || cut == bytes.size()));
  }
  CHECK(Loaded(LoadAof("")).keyspace->size() == 0);
}

TEST_CASE("aof: a damaged end is dropped up to a size, with the transaction that it interrupts") {
  const std::string bytes = Aof({"incr a", "multi", "incr a"}) + "garbage";
  CheckRefused(LoadAof(bytes, {.corrupt_tail_bytes_max = 6, .memory = base::kUnlimitedMemory}),
               "aof-load-corrupt-tail-max-size");
  const RedisData data =
      Loaded(LoadAof(bytes, {.corrupt_tail_bytes_max = 7, .memory = base::kUnlimitedMemory}));
  CHECK(ItemOf(data, "a").string() == "1");
  CHECK(data.warnings.size() == 1);
}

TEST_CASE("aof: keys expire only after the last command") {
  const std::string key = "\374\5\0\0\0\0\0\0\0\0\1a\1x"s;
  for (const std::string& base :
       {Aof({"set a x", "pexpireat a 5"}), Rdb(key), Rdb("\372\14aof-preamble\300\1" + key)}) {
    const RedisData data = Loaded(
        LoadAof(base + Aof({"append a y", "persist a", "pfadd p a", "pexpireat p 5", "pfadd p b"}),
                {.now_ms = 9, .memory = base::kUnlimitedMemory}));
    CHECK(DigestOf(data) == DigestAfter({"set a xy"}));
    CHECK(data.expired_keys == 1);
    CHECK(data.keyspace->access_clock() == nullptr);
  }
}

TEST_CASE("aof: a HyperLogLog becomes dense as in Redis") {
  const RedisData data =
      Loaded(LoadAof(Aof({"pfadd p a b c d"}),
                     {.thresholds = {.hll_sparse_bytes = 20}, .memory = base::kUnlimitedMemory}));
  CHECK(ItemOf(data, "p").string().size() == 12304);
}

TEST_CASE("aof: what cannot be replayed is refused") {
  CheckRefused(LoadAof(Aof({"ping", "TS.ADD k 1 1"})),
               R"(a.aof: offset 14: the command "TS.ADD" "k" is unknown; load)");
  CheckRefused(LoadAof(Aof({"set a x", "lpush a y"})), "WRONGTYPE");
  CheckRefused(LoadAof(Aof({"set a"})), "number of arguments");
  CheckRefused(LoadAof(Aof({"eval return 0"})), "Redis 4");
  CheckRefused(LoadAof(Aof({"shutdown"})), "cannot be replayed");
  CheckRefused(LoadAof(Aof({"select 16"}), {.databases = 16, .memory = base::kUnlimitedMemory}),
               "at least 17");
  CheckRefused(LoadAof("\xef\xbb\xbf" + Aof({"ping"})), "byte order mark");
  for (const char* bytes :
       {"*0\r\n", "*1\n$4\nping\n", "*1\r\n$3\r\nping\r\n", "*1\r\n$-1\r\n", "*99999999999\r\n"}) {
    CheckRefused(LoadAof(bytes), "redis-check-aof");
  }
}

TEST_CASE("aof: no write command with odd arguments leaves data that cannot be saved") {
  const uint64_t seed = tests::Seed(1);
  CAPTURE(seed);
  std::mt19937_64 random(seed);
  const std::vector<std::string> words = {"a",
                                          "h",
                                          "l",
                                          "s",
                                          "z",
                                          "x",
                                          "0",
                                          "0",
                                          "1",
                                          "1",
                                          "-1",
                                          "",
                                          "*",
                                          "left",
                                          "pxat",
                                          "9223372036854775807",
                                          "-9223372036854775808"};
  const std::string setup = Aof({"set a 1", "hset h a 1", "rpush l 1 a", "sadd s 1 a", "zadd z 1 a",
                                 "xadd x 1 a 1", "xgroup create x a 0"});
  const LoadOptions options{.now_ms = 1000, .memory = base::kUnlimitedMemory};
  for (const Command* command : AllCommands()) {
    if ((command->flags & kWrite) == 0) continue;
    const std::string name(command->name);
    CAPTURE(name);
    RedisData data = Loaded(LoadAof(setup));
    for (int i = 0; i < 200; ++i) {
      std::vector<std::string> args = {name};
      while (!ArityFits(*command, args.size()) || (command->arity < 0 && random() % 2 == 0)) {
        args.push_back(words[random() % words.size()]);
      }
      const MemoryFile file(AsResp(args));
      LoadProgress progress;
      FileInput input(file, progress);
      (void)AofReplay(options, progress, data).Replay(input, /*is_last=*/true);
    }
    CHECK(SurvivesExport(data));
  }
  for (const char* command : {"hpexpireat h 0 fields 1 a", "hsetex h pxat 0 fields 1 a 1",
                              "hgetex h exat 0 fields 1 a"}) {
    const auto data = LoadAof(setup + Aof({command, "copy h i"}));
    CHECK((!data || SurvivesExport(*data)));
  }
}

TEST_CASE("aof: a manifest gives the files and their order") {
  const TemporaryDirectory directory;
  const auto write = [&](const char* name, const std::string& bytes) {
    std::ofstream(directory.path() + "/" + name) << bytes;
  };
  const auto load = [&](const std::string& manifest) {
    write("a.manifest", manifest);
    return LoadPath(directory.path(), {.now_ms = 9, .memory = base::kUnlimitedMemory});
  };
  CheckRefused(LoadPath(directory.path()), "0 manifests");
  write("the base", Rdb("\374\5\0\0\0\0\0\0\0\0\1a\1x"s));
  write("1", Aof({"append a 1", "select 1"}));
  write("2", Aof({"append a 2", "persist a", "multi"}));
  write("empty", "");
  write("temp-a.manifest", "");
  std::filesystem::permissions(directory.path() + "/1", std::filesystem::perms::owner_read);
  CHECK(DigestOf(Loaded(load("\xef\xbb\xbf# comment\r\nfile 1 seq 1 type i\r\n\r\n"
                             "file gone seq 1 type h\ntype b seq 2 file \"the base\"\n"
                             "file empty seq 2 type i\nfile 2 seq 3 type i startoffset 5"))) ==
        DigestAfter({"set a x12"}));
  CheckRefused(load("file 2 seq 1 type i\nfile 1 seq 2 type i"), "not the last");
  CheckRefused(load("file 2 seq 2 type i\nfile 1 seq 1 type i"), "out of order");
  CheckRefused(load("file 1 seq 1 type b\nfile 2 seq 2 type b"), "second base");
  CheckRefused(load("file 1 seq 1 type b\nfile 1 seq 2 type i"), "repeats");
  CheckRefused(load("file gone seq 1 type b"), "\"gone\": No such file");
  CheckRefused(load("file ./1 seq 1 type b"), "path");
  CheckRefused(load("file . seq 1 type b"), "not a regular file");
  CheckRefused(load("\nfile 1 seq 1"), "line 2");
  CheckRefused(load(""), "no file");
  CheckRefused(LoadPath(directory.path() + "/empty"), "is empty");
}

}  // namespace
}  // namespace server
