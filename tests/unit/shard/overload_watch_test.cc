#include "server/shard/replicas/overload_watch.h"

#include <doctest/doctest.h>

namespace server {

TEST_CASE("overload watch: only a minute of plain commands for other threads calls for a split") {
  const OverloadWatch::Period busy{
      .elapsed_ms = 10'000, .busy_ms = 9000, .own_commands = 1000, .commands = 3000};
  OverloadWatch watch;
  for (int i = 0; i < 5; ++i) watch.Add(busy);
  CHECK_FALSE(watch.overloaded());
  watch.Add(busy);
  CHECK(watch.overloaded());

  OverloadWatch::Period next = busy;
  SUBCASE("with time to spare") { next.busy_ms = 7000; }
  SUBCASE("busy with its own clients") { next.own_commands = 2000; }
  SUBCASE("with many scripts") { next.nested = 1000; }
  watch.Add(next);
  CHECK_FALSE(watch.overloaded());
  watch.Add(busy);
  CHECK_FALSE(watch.overloaded());
}

TEST_CASE("overload watch: partitions are underused after a whole day that one thread could run") {
  OverloadWatch watch;
  for (int hour = 0; hour < 25; ++hour) {
    CHECK_FALSE(watch.underused());
    watch.Add({.elapsed_ms = 3'600'000, .busy_ms = 360'000, .threads = 6});
  }
  CHECK(watch.underused());
  watch.Add({.elapsed_ms = 60'000, .busy_ms = 12'000, .threads = 6});
  CHECK_FALSE(watch.underused());
}

}  // namespace server
