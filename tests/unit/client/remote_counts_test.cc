#include "server/client/remote_counts.h"

#include <doctest/doctest.h>

#include <string>

namespace server {
namespace {

RemoteCounts SomeCounts() {
  const Command* get = FindCommand("get");
  return {.hits = 1,
          .misses = 2,
          .rows = {{get, 3, 4, 5, 6, 7}, {FindSubcommand(*FindCommand("object"), "encoding"), 8}},
          .errors = {{"WRONGTYPE", 9}},
          .slow = {{get, 10, 11, {"GET", "key"}}},
          .blocked = {{12, true}},
          .busy = {{13, 14}},
          .audits = {{FindCommand("flushall"), {"flushall", "now"}, 1, "-ERR", 15}}};
}

TEST_CASE("remote counts: they arrive as they were sent") {
  std::string bytes;
  Encode(SomeCounts(), bytes);
  RemoteCounts decoded = SomeCounts();
  REQUIRE(Decode(bytes, decoded));
  CHECK(decoded == SomeCounts());
}

TEST_CASE("remote counts: a frame is refused unless it ends with a whole record") {
  std::string bytes;
  Encode(SomeCounts(), bytes);
  RemoteCounts decoded;
  int accepted = 0;
  for (size_t size = 0; size < bytes.size(); ++size)
    accepted += Decode(bytes.substr(0, size), decoded) ? 1 : 0;
  CHECK(accepted == 7);
  CHECK_FALSE(Decode(bytes + '\x7f', decoded));
}

TEST_CASE("remote counts: a command of a newer version is left out") {
  Command newer;
  newer.name = "newer";
  RemoteCounts counts = SomeCounts();
  counts.Of(newer).nested = 1;
  std::string bytes;
  Encode(counts, bytes);
  REQUIRE(Decode(bytes, counts));
  CHECK(counts == SomeCounts());
}

}  // namespace
}  // namespace server
