#include "server/shard/tiering/read_watch.h"

#include <doctest/doctest.h>

namespace server {
namespace {

TEST_CASE("read watch: a cache is unread after a whole turnover without reads, until they resume") {
  ReadWatch watch;
  watch.Update({.keys = 1000, .evictions = 900});
  CHECK(!watch.is_unread());
  watch.Update({.keys = 1000, .evictions = 90'000, .reads = 10});
  CHECK(watch.is_unread());
  watch.Update({.keys = 1000, .evictions = 90'000, .reads = 30});
  CHECK(!watch.is_unread());
  watch.Update({.keys = 1000, .evictions = 190'000, .reads = 10'000});
  CHECK(!watch.is_unread());
}

}  // namespace
}  // namespace server
