// Compares word-wise bit operations with bit-wise ones, and tests BITFIELD at its limits.
#include "server/commands/strings/bits.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <random>
#include <string>

#include "tests/unit/partition/commands_harness.h"

namespace server::commands {
namespace {

TEST_CASE("bits: words and single bits agree, wherever a range begins and ends") {
  const char* given = std::getenv("LOOM_SEED");
  const uint64_t seed =
      given != nullptr ? std::strtoull(given, nullptr, 10) : std::random_device{}();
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
