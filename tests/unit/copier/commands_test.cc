#include <doctest/doctest.h>

#include <random>

#include "tests/unit/interop/loading.h"
#include "tools/copier/command_stream.h"
#include "tools/copier/file_copy.h"

namespace copier {
namespace {

std::vector<Command> Parsed(std::initializer_list<std::string_view> lines) {
  std::vector<Command> commands;
  REQUIRE(CommandStream().Feed(server::Aof(lines), 0, commands));
  return commands;
}

TEST_CASE("copier: a copy is not repeated after its source may have changed") {
  const Reply replies[] = {ErrorReply("TRYAGAIN"), ErrorReply("TRYAGAIN"), ErrorReply("UNCERTAIN"),
                           ErrorReply("UNCERTAIN")};
  CHECK(Repeatable(Parsed({"COPY a b", "INCR c", "SET a 2", "SET c 2"}), {0, 1, 2, 3}, replies) ==
        std::vector<size_t>{1, 2, 3});
}

TEST_CASE("copier: a command with unnamed keys shares no pipeline") {
  const auto sizes_around = [](std::string_view line) {
    std::vector<size_t> sizes;
    Batcher batcher([&](std::vector<Command>& batch) { sizes.push_back(batch.size()); });
    for (const Command& command : Parsed({"INCR w1", line, "INCR w1"})) batcher.Add(command);
    batcher.Flush();
    return sizes;
  };
  CHECK(sizes_around("SORT a STORE b") == std::vector<size_t>{3});
  CHECK(sizes_around("SORT a BY w* STORE b") == std::vector<size_t>{1, 1, 1});
  CHECK(sizes_around("EVAL x 1 a") == std::vector<size_t>{1, 1, 1});
}

TEST_CASE("copier: the keys of a command come from the server's table") {
  const auto keys_of = [](std::string_view line) {
    std::string text;
    for (const Command& command : Parsed({line})) {
      for (const Key& key : command.keys) text += std::to_string(key.database) + key.name;
    }
    return text;
  };
  CHECK(keys_of("ZUNIONSTORE d 2 a b WEIGHTS 1 2") == "0d0a0b");
  CHECK(keys_of("SORT a BY w* STORE b") == "0a0b");
  CHECK(keys_of("GEORADIUS a 0 0 1 km STOREDIST b") == "0a0b");
  CHECK(keys_of("XGROUP CREATE s g 0") == "0s");
  CHECK(keys_of("COPY a b DB 3") == "0a3b");
  CHECK(keys_of("MOVE a 3") == "0a3a");
  CHECK(keys_of("OF.A.MODULE a b") == "0a");
  CHECK(keys_of("FLUSHDB ASYNC").empty());
  CHECK(keys_of("FT._CREATEIFNX i SCHEMA t TAG").empty());
  CHECK(keys_of("_FT.DROPINDEX i").empty());
  CHECK(keys_of("FT.SUGADD a word 1") == "0a");
}

TEST_CASE("copier: a stream may be cut anywhere") {
  const std::string bytes =
      server::Aof({"SELECT 2", "MULTI", "SETEX a 1 value", "DEL a b", "EXEC", "PING"});
  for (size_t cut = 0; cut < bytes.size(); ++cut) {
    CAPTURE(cut);
    CommandStream stream(7);
    std::vector<Command> commands;
    REQUIRE(stream.Feed(bytes.substr(0, cut), 500, commands));
    REQUIRE(stream.Feed(bytes.substr(cut), 500, commands));
    REQUIRE(commands.size() == 3);
    CHECK(commands[0].words == Words{"set", "a", "value", "pxat", "1500"});
    CHECK(commands[0].offset == 7 + server::Aof({"SELECT 2", "MULTI"}).size());
    CHECK(commands[2].keys == std::vector<Key>{{2, "b"}});
    CHECK(commands[2].transaction == commands[0].transaction);
    CHECK(stream.complete() == 7 + bytes.size());
  }
}

TEST_CASE("copier: random damage gives a message") {
  std::ifstream stream(LOOM_CORPUS "/rdb_file/valkey-9.1.rdb");
  std::string whole(std::istreambuf_iterator<char>(stream), {});
  whole.replace(whole.size() - 8, 8, 8, '\0');  // Turns the checksum off.
  whole += server::Aof(
      {"SELECT 1", "SET a 1 EX 5", "MSET a 1 b 2", "HSETEX h PX 1 FIELDS 1 f v", "MOVE a 2"});
  std::mt19937 random(1);
  for (int round = 0; round < 2000; ++round) {
    const size_t at = 6 + random() % (whole.size() - 6);
    const size_t count = random() % 3;
    auto file = std::make_unique<ScratchFile>();
    REQUIRE(file->Append(std::string(whole).replace(at, 1, count, static_cast<char>(random()))));
    const auto checked =
        CheckFile({.name = "file", .file = std::move(file)}, /*is_last=*/false, Report());
    CHECK((checked || checked.error().what.starts_with("file: offset ")));
  }
}

TEST_CASE("copier: the scratch table keeps its rows while it grows") {
  ScratchTable table;
  for (int n = 1; n <= 10'000; ++n) {
    REQUIRE(table.Put(0, std::to_string(n), {n, 0}));
    if (n % 3 == 0) REQUIRE(table.Put(0, std::to_string(n), {}));
  }
  for (int n = 1; n <= 10'000; ++n)
    REQUIRE(table.Get(0, std::to_string(n)).first == (n % 3 == 0 ? 0 : n));
  CHECK(table.Get(1, "1").empty());
}

}  // namespace
}  // namespace copier
