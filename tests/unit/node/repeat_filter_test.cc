#include "server/node/repeat_filter.h"

#include <doctest/doctest.h>

using server::RepeatFilter;

TEST_CASE("repeat filter: a recurring warning passes once, and again after a pause") {
  RepeatFilter filter;
  uint64_t now_ms = 1;
  CHECK(filter.IsNew("a", now_ms));
  CHECK(filter.IsNew("b", now_ms));
  for (int i = 0; i < 10; ++i) {
    now_ms += RepeatFilter::kForgetMs;
    CHECK_FALSE(filter.IsNew("a", now_ms));
  }
  CHECK(filter.IsNew("b", now_ms));
  CHECK(filter.IsNew("a", now_ms + RepeatFilter::kForgetMs + 1));
}

TEST_CASE("repeat filter: many distinct warnings do not fill the log") {
  RepeatFilter filter;
  size_t passed = 0;
  for (uint64_t i = 0; i < 10'000; ++i) passed += filter.IsNew(std::to_string(i), i) ? 1 : 0;
  CHECK(passed == RepeatFilter::kMax);
  CHECK(filter.IsNew("later", 10'000 + RepeatFilter::kForgetMs));
}
