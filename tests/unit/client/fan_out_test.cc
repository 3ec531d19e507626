#include "server/client/fan_out.h"

#include <doctest/doctest.h>

#include <vector>

#include "server/transaction/merge_replies.h"

namespace server {
namespace {

std::string Merge(const std::vector<std::string>& replies) {
  return MergeReplies(*FindCommand("keys"), replies);
}

}  // namespace

TEST_CASE("fan-out: numbers are added up, arrays joined, and an error stands for all") {
  CHECK(Merge({":1\r\n", ":41\r\n", ":0\r\n"}) == ":42\r\n");
  CHECK(Merge({"*1\r\n$1\r\na\r\n", "*0\r\n", "*2\r\n$1\r\nb\r\n$1\r\nc\r\n"}) ==
        "*3\r\n$1\r\na\r\n$1\r\nb\r\n$1\r\nc\r\n");
  CHECK(Merge({"+OK\r\n", "+OK\r\n"}) == "+OK\r\n");
  CHECK(Merge({":1\r\n", "-MOVED 1 a:1\r\n"}) == "-MOVED 1 a:1\r\n");
}

TEST_CASE("fan-out: of single values the first that is not null counts") {
  CHECK(Merge({"$-1\r\n", "$1\r\na\r\n", "$1\r\nb\r\n"}) == "$1\r\na\r\n");
  CHECK(Merge({"$-1\r\n", "$-1\r\n"}) == "$-1\r\n");
  CHECK(Merge({"_\r\n", "$1\r\na\r\n"}) == "$1\r\na\r\n");
}

TEST_CASE("fan-out: a cursor fits into a double with any number of partitions") {
  // The first and last buckets of tables with 2^6 to 2^38 of them.
  for (int bits = 6; bits <= 38; ++bits) {
    const uint64_t first = uint64_t{1} << (53 - bits);
    for (const uint64_t inner : {first, (uint64_t{1} << 53) - first}) {
      for (const uint32_t partitions : {1U, 3U, 16U, 1000U, 16384U}) {
        const ScanCursor cursor{inner, partitions - 1};
        CHECK(cursor.Encode(partitions) < uint64_t{1} << 53);
        CHECK(ScanCursor::Decode(cursor.Encode(partitions), partitions) == cursor);
      }
    }
  }
}

TEST_CASE("fan-out: a scan continues from a cursor of 0.1.0") {
  const uint64_t inner = uint64_t{5} << 47;
  CHECK(ScanCursor::Decode(inner * 16 + 3, 16) == ScanCursor{inner, 3});
  CHECK(ScanCursor::Decode(3, 16) == ScanCursor{0, 3});
}

}  // namespace server
