#include "server/http/console/reply_cutter.h"

#include <doctest/doctest.h>

#include <string>

namespace server::console {
namespace {

using State = ReplyCutter::State;

std::string BulkOfSize(size_t size) {
  return "$" + std::to_string(size) + "\r\n" + std::string(size, 'x') + "\r\n";
}

TEST_CASE("console: replies that are split at any byte are copied as they are") {
  const std::string wire =
      "%2\r\n+a\r\n*2\r\n$4\r\n\r\n*9\r\n_\r\n$0\r\n\r\n~1\r\n,1.5\r\n*0\r\n$-1\r\n=5\r\ntxt:a\r\n";
  for (size_t cut = 0; cut < wire.size(); ++cut) {
    CAPTURE(cut);
    ReplyCutter cutter(4);
    REQUIRE(cutter.Feed(wire.substr(0, cut)) == State::kNeedMore);
    REQUIRE(cutter.Feed(wire.substr(cut)) == State::kDone);
    CHECK(cutter.TakeReplies() == wire);
  }
}

TEST_CASE("console: a long string is cut, and keeps its true size") {
  constexpr size_t kMax = ReplyCutter::kStringBytesMax;
  ReplyCutter cutter(3);
  REQUIRE(cutter.Feed(BulkOfSize(kMax) + BulkOfSize(kMax + 1) + ":1\r\n") == State::kDone);
  CHECK(cutter.TakeReplies() == BulkOfSize(kMax) + "/131073\r\n" + BulkOfSize(kMax) + ":1\r\n");
}

TEST_CASE("console: replies beyond the limit, and pushes, end the collection") {
  ReplyCutter cutter(1);
  REQUIRE(cutter.Feed("*1000\r\n") == State::kNeedMore);
  for (int i = 0; i < 83; ++i) REQUIRE(cutter.Feed(BulkOfSize(100'000)) == State::kNeedMore);
  CHECK(cutter.Feed(BulkOfSize(100'000)) == State::kTooLarge);
  CHECK(ReplyCutter(1).Feed(">1\r\n") == State::kBroken);
  CHECK(ReplyCutter(1).Feed("$x\r\n") == State::kBroken);
}

}  // namespace
}  // namespace server::console
