#include "server/platform/acl/denials.h"

#include <doctest/doctest.h>

TEST_CASE("acl log: a repeated denial keeps its id and the time of the first") {
  server::acl::Denials denials;
  denials.Add({.object = "get", .at_ms = 1000}, 10);
  denials.Add({.object = "set", .at_ms = 2000}, 10);
  denials.Add({.object = "get", .at_ms = 3000}, 10);
  REQUIRE(denials.all().size() == 2);
  CHECK(denials.all()[0].count == 2);
  CHECK(denials.all()[0].id == 0);
  CHECK(denials.all()[0].first_at_ms == 1000);
  CHECK(denials.all()[0].at_ms == 3000);
  CHECK(denials.all()[1].id == 1);
  denials.Clear();
  denials.Add({.object = "get", .at_ms = 4000}, 10);
  CHECK(denials.all()[0].id == 2);
}
