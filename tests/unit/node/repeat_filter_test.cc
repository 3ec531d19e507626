#include "server/node/repeat_filter.h"

#include <doctest/doctest.h>

using server::Complaints;

TEST_CASE("complaints: one that goes on is said once, and again if it comes back later") {
  Complaints complaints;
  uint64_t now_ms = 1;
  CHECK(complaints.IsNew("a", now_ms));
  CHECK(complaints.IsNew("b", now_ms));
  for (int i = 0; i < 10; ++i) {
    now_ms += Complaints::kForgetMs;
    CHECK_FALSE(complaints.IsNew("a", now_ms));
  }
  CHECK(complaints.IsNew("b", now_ms));
  CHECK(complaints.IsNew("a", now_ms + Complaints::kForgetMs + 1));
}

TEST_CASE("complaints: many at a time do not fill the log") {
  Complaints complaints;
  size_t said = 0;
  for (uint64_t i = 0; i < 10'000; ++i) said += complaints.IsNew(std::to_string(i), i) ? 1 : 0;
  CHECK(said == Complaints::kMax);
  CHECK(complaints.IsNew("later", 10'000 + Complaints::kForgetMs));
}
