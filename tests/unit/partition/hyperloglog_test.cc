// A HyperLogLog is a string that any client may damage (CVE-2025-32023).
#include "tests/unit/partition/commands_harness.h"
#include "tests/unit/storage/collection_test.h"

namespace server {

TEST_CASE("hyperloglog: a damaged one is refused or counted, and does no harm") {
  const uint64_t seed = storage::TestSeed();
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

}  // namespace server
