// Compares word-wise bit operations with bit-wise ones, and tests BITFIELD at its limits.
#include "server/commands/strings/bits.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "tests/harness/seed.h"
#include "tests/unit/commands/commands_harness.h"
#include "tests/unit/storage/collection_test.h"

namespace server::commands {
namespace {

TEST_CASE("bits: words and single bits agree, wherever a range begins and ends") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  std::mt19937_64 random(seed);
  for (int round = 0; round < 3000; ++round) {
    // Mostly long runs of the same bit, or a search ends at once.
    std::string bytes(1 + random() % 600, random() % 2 == 0 ? '\0' : '\xff');
    for (size_t i = random() % 4; i > 0; --i) {
      bytes[random() % bytes.size()] = static_cast<char>(random());
    }
    const auto bits = static_cast<int64_t>(bytes.size() * 8);
    const auto first = static_cast<int64_t>(random() % static_cast<uint64_t>(bits));
    const auto last = first + static_cast<int64_t>(random() % static_cast<uint64_t>(bits - first));
    const bool wanted = random() % 2 == 0;
    CAPTURE(first);
    CAPTURE(last);

    int64_t count = 0;
    std::optional<int64_t> found;
    for (int64_t i = first; i <= last; ++i) {
      count += BitAt(bytes, i) ? 1 : 0;
      if (!found && BitAt(bytes, i) == wanted) found = i;
    }
    CHECK(CountBits(bytes, {first, last}) == count);
    CHECK(FindBit(bytes, {first, last}, wanted) == found);
    CHECK(CountBits(bytes) == CountBits(bytes, {0, bits - 1}));
  }
}

// The result of BITOP for one bit: `first` is that of the first source, `set` counts all sources.
bool ExpectedBit(std::string_view operation, bool first, size_t set, size_t sources) {
  if (operation == "and") return set == sources;
  if (operation == "or") return set > 0;
  if (operation == "xor") return set % 2 == 1;
  if (operation == "not") return !first;
  if (operation == "diff") return first && set == 1;
  if (operation == "diff1") return !first && set > 0;
  if (operation == "andor") return first && set > 1;
  return set == 1;
}

std::string ExpectedBits(std::string_view operation, const std::vector<std::string>& sources) {
  std::string result;
  for (const std::string& source : sources) result.resize(std::max(result.size(), source.size()));
  for (int64_t i = 0; i < std::ssize(result) * 8; ++i) {
    size_t set = 0;
    for (const std::string& source : sources) set += BitAt(source, i) ? 1 : 0;
    char& byte = result[static_cast<size_t>(i / 8)];
    if (ExpectedBit(operation, BitAt(sources[0], i), set, sources.size()))
      byte = static_cast<char>(byte | 0x80 >> i % 8);
  }
  return result;
}

TEST_CASE("bits: BITOP is right for sources of any length, also if it overwrites one of them") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  storage::Chance chance(seed);
  const Words operations = {"and", "or", "xor", "not", "diff", "diff1", "andor", "one"};
  const size_t sizes[] = {0, 1, 33, 100, 600};  // Few, so that they often match. 600 is not inline.
  Replica leader(1);
  std::map<std::string, std::string> values;
  const auto any_key = [&] { return std::to_string(chance.Below(5)); };
  for (int round = 0; round < 600; ++round) {
    const std::string changed = any_key();
    values[changed].resize(sizes[chance.Below(std::size(sizes))]);
    for (char& byte : values[changed]) byte = static_cast<char>(chance.Below(256));
    leader.Lead({"set", changed, values[changed], "ex", "1000"});

    const std::string& operation = operations[chance.Below(operations.size())];
    const std::string to = chance.OneIn(5) ? "list" : any_key();
    leader.Lead({"del", "list"});
    leader.Lead({"rpush", "list", "element"});
    const bool needs_two = operation.starts_with("diff") || operation == "andor";
    Words command = {"bitop", operation, to};
    std::vector<std::string> sources(operation == "not" ? 1
                                                        : chance.Below(3) + (needs_two ? 2 : 1));
    for (std::string& source : sources) source = values[command.emplace_back(any_key())];
    CAPTURE(round);
    CAPTURE(operation);

    values[to] = ExpectedBits(operation, sources);
    REQUIRE(leader.Lead(command) == ":" + std::to_string(values[to].size()) + "\r\n");
    CHECK(leader.Lead({"ttl", to}) == (values[to].empty() ? ":-2\r\n" : ":-1\r\n"));
    for (const auto& [key, value] : values) {
      REQUIRE(leader.Lead({"getrange", key, "0", "-1"}) ==
              "$" + std::to_string(value.size()) + "\r\n" + value + "\r\n");
    }
    values.erase("list");
  }
}

TEST_CASE("bits: BITFIELD_RO on a follower takes an expired key of any type for absent") {
  Replica replica(1);
  replica.Lead({"rpush", "list", "a"});
  replica.Lead({"set", "string", "a"});
  for (const char* key : {"list", "string"}) {
    replica.Lead({"pexpire", key, "1"});
    replica.now_ms += 2;
    CHECK(replica.ReadStale({"bitfield_ro", key, "get", "u8", "0"}) == "*1\r\n:0\r\n");
  }
}

TEST_CASE("bits: BITFIELD saturates at the end that Redis saturates at") {
  Replica leader(1);
  const auto stored = [&leader](const std::string& value) {
    leader.Lead({"bitfield", "k", "overflow", "sat", "set", "i8", "0", value});
    return leader.Lead({"bitfield", "k", "get", "i8", "0"});
  };
  CHECK(stored("9223372036854775807") == "*1\r\n:127\r\n");
  CHECK(stored("-129") == "*1\r\n:-128\r\n");
  CHECK(stored("-9223372036854775680") == "*1\r\n:-128\r\n");
  CHECK(stored("-9223372036854775681") == "*1\r\n:127\r\n");  // Its difference to 127 overflows.
}

}  // namespace
}  // namespace server::commands
