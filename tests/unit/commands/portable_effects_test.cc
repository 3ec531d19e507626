// Tests commands from Redis masters, and that effects use only what Redis 7.0 knows.
#include <iterator>
#include <sstream>

#include "tests/unit/commands/commands_harness.h"

namespace server {
namespace {

Words WordsOfLine(const std::string& line) {
  std::istringstream in(line);
  return {std::istream_iterator<std::string>(in), {}};
}

// A replica of a Redis master, and a second keyspace that replays its log.
struct Relay {
  // Returns the effects, separated by semicolons.
  std::string Run(const std::string& line) {
    CAPTURE(line);
    const std::string reply = replica.Follow(WordsOfLine(line));
    CHECK_MESSAGE(!reply.starts_with('-'), reply);
    const std::vector<Effect> effects = replica.log.Take();
    replayed.Apply(effects);
    CHECK(Dump(replica.keyspace) == Dump(replayed.keyspace));
    std::string text;
    for (const Effect& effect : effects) {
      if (!text.empty()) text += ';';
      for (const std::string& word : effect.words) text += (text.empty() ? "" : " ") + word;
    }
    return text;
  }

  Replica replica{1};
  Replica replayed{2};
};

TEST_CASE_FIXTURE(Relay, "portable effects: newer commands are logged as older ones") {
  CHECK(Run("msetex 2 a 3 b A pxat 5 nx") == "set a 3 pxat 5; set b A pxat 5");
  CHECK(Run("bitop diff d a b") == "set d 2");
  CHECK(Run("bitop one d none") == "del d");
  CHECK(Run("increx n byint 5 ubound 3 saturate") == "set n 3 keepttl");
  CHECK(Run("increx n byfloat 0.5 pxat 9") == "set n 3.5 pxat 9");
  CHECK(Run("delifeq n 3.5") == "del n");
  CHECK(Run("hsetex h fields 1 f v keepttl") == "hset h f v");
  Run("zadd z 7 m");
  CHECK(Run("zunionstore z 2 z z aggregate count") == "del z; zadd z 2 m");
}

TEST_CASE_FIXTURE(Relay,
                  "portable effects: values of hash fields are logged apart from deadlines") {
  CHECK(Run("hsetex h pxat 9 fields 2 f 1 g 2") == "hset h f 1 g 2; hpexpireat h 9 fields 2 f g");
  Run("hpexpireat h 8 fields 1 g");
  CHECK(Run("hsetex h keepttl fields 3 f 3 g 4 n 5") ==
        "hset h f 3 g 4 n 5; hpexpireat h 8 fields 1 g; hpexpireat h 9 fields 1 f");
  CHECK(Run("hincrbyfloat h f 0.5") == "hset h f 3.5; hpexpireat h 9 fields 1 f");
}

TEST_CASE_FIXTURE(Relay, "portable effects: unspecified orders are logged as results") {
  Run("zadd z 1 b 2 a");
  CHECK(Run("sort z by none* alpha store l") == "rpush l b a");
  CHECK(Run("zrangestore d z - + bylex") == "zadd d 1 b 2 a");
  CHECK(Run("zremrangebylex z - +") == "zremrangebyrank z 0 1");
}

TEST_CASE_FIXTURE(Relay, "portable effects: newer stream options are resolved") {
  CHECK(Run("xadd s maxlen = 9 limit 5 1 f v") == "xadd s 1-0 f v");
  CHECK(Run("xadd s idmp p i 2 f v") == "xadd s 2-0 f v; xidmprecord s p i 2-0");
  CHECK(Run("xadd s idmp p i * f v") == "xidmprecord s p i 2-0");  // Counts a duplicate.
  CHECK(Run("xadd s idmp p forgotten * f v").empty());
  CHECK(Run("xadd s keepref 3 f v") == "xadd s 3-0 f v");
  Run("xgroup create s g $");
  CHECK(Run("xclaim s g c 0 9").empty());
  CHECK(Run("xnack s g fail ids 1 2 force") ==
        "xclaim s g  0 2-0 time 0 retrycount 0 force justid");
  CHECK(Run("xtrim s maxlen 0 acked") == "xtrim s maxlen = 2; xdel s 3-0");
  CHECK(Run("xdelex s delref ids 1 2") == "xack s g 2-0; xdel s 2-0");
  CHECK(Run("xsetid s 1").starts_with("restore s 0 "));
}

TEST_CASE_FIXTURE(Relay, "portable effects: a master's deadlines stay within range") {
  Run("hset h f v");
  CHECK(Run("pexpireat h -1") == "pexpireat h 1");
  CHECK(Run("hpexpireat h 9000000000000000000 fields 1 f nx") ==
        "hpexpireat h 70368744177663 fields 1 f");
  CHECK(Run("hpersist h fields 1 f") ==
        "hpexpireat h 70368744177663 fields 1 f; hpersist h fields 1 f");
}

TEST_CASE_FIXTURE(Relay, "portable effects: a master's HyperLogLog becomes dense") {
  std::string line = "pfadd p";
  for (int i = 0; i < 2500; ++i) line += " " + std::to_string(i);
  Run(line);
  CHECK(replica.Lead({"pfdebug", "encoding", "p"}) == "+dense\r\n");
}

}  // namespace
}  // namespace server
