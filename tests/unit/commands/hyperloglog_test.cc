// A HyperLogLog is a string that any client may damage (CVE-2025-32023).
#include "tests/harness/seed.h"
#include "tests/unit/commands/commands_harness.h"
#include "tests/unit/storage/collection_test.h"

namespace server {

TEST_CASE("hyperloglog: a damaged one is refused or counted, and does no harm") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  storage::Chance chance(seed);
  for (const int elements : {0, 10, 3000}) {  // Sparse ones and a dense one.
    Replica leader(1);
    Words add = {"PFADD", "h"};
    for (int i = 0; i < elements; ++i) add.push_back(std::to_string(i));
    leader.Lead(add);
    leader.Lead({"COPY", "h", "sound"});
    for (int i = 0; i < 300; ++i) {
      leader.Lead({"COPY", "sound", "h", "REPLACE"});
      const uint64_t length = std::stoull(leader.Lead({"STRLEN", "h"}).substr(1));
      for (uint64_t changes = 1 + chance.Below(4); changes > 0; --changes) {
        // Mostly damage the body, since every command checks the header's magic.
        const uint64_t at = chance.OneIn(5) ? chance.Below(16) : chance.Below(length + 2);
        leader.Lead({"SETRANGE", "h", std::to_string(at),
                     std::string(1, static_cast<char>(chance.Below(256)))});
      }
      if (chance.OneIn(4)) {
        leader.Lead({"SET", "h",
                     leader.Lead({"GETRANGE", "h", "0", std::to_string(chance.Below(length))})});
      }
      for (const Words& words : {Words{"PFCOUNT", "h"},
                                 {"PFCOUNT", "h", "sound"},
                                 {"PFMERGE", "to", "h", "sound"},
                                 {"PFADD", "h", "x"}}) {
        const std::string reply = leader.Lead(words);
        CHECK((reply[0] == ':' || reply[0] == '+' || reply.starts_with("-WRONGTYPE") ||
               reply.starts_with("-INVALIDOBJ")));
      }
    }
  }
}

TEST_CASE("hyperloglog: PFMERGE gives the bytes that adding all elements to one key gives") {
  for (const int own : {0, 20, 5000}) {  // The destination is absent, sparse or dense.
    CAPTURE(own);
    Replica leader(1);
    const auto add = [&leader](const std::string& key, int elements) {
      for (int i = 0; i < elements; ++i) {
        leader.Lead({"PFADD", key, key + std::to_string(i)});
        leader.Lead({"PFADD", "all", key + std::to_string(i)});
      }
    };
    add("to", own);
    add("sparse", 30);
    add("dense", 4000);
    const std::string count = leader.Lead({"PFCOUNT", "to", "sparse", "dense"});
    REQUIRE(leader.Lead({"PFMERGE", "to", "sparse", "dense"}) == "+OK\r\n");
    CHECK(leader.Lead({"GET", "to"}) == leader.Lead({"GET", "all"}));
    CHECK(leader.Lead({"PFCOUNT", "all"}) == count);
  }
}

}  // namespace server
