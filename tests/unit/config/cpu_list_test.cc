#include "server/platform/config/cpu_list.h"

#include <doctest/doctest.h>

using server::ParseCpuList;

TEST_CASE("cpu list: numbers, ranges and steps") {
  CHECK(ParseCpuList("")->empty());
  CHECK(ParseCpuList("3") == std::vector<int>{3});
  CHECK(ParseCpuList("0,2-4,8-13:2") == std::vector<int>{0, 2, 3, 4, 8, 10, 12});
}

TEST_CASE("cpu list: what is malformed is refused") {
  for (const char* text :
       {"x", "1-", "-1", "4-2", "1:0", "1-3:", "1,,2", "1 2", "99999", "1-2-3"}) {
    CAPTURE(text);
    CHECK_FALSE(ParseCpuList(text));
  }
}
