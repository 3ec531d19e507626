// Tests the effects of stream commands and their blocking reads.
#include <algorithm>
#include <iterator>
#include <sstream>

#include "storage/types/stream.h"
#include "tests/unit/commands/commands_harness.h"

namespace server {
namespace {

using Effects = std::vector<Effect>;

TEST_CASE("streams: effects know neither the clock nor blocks") {
  Replica leader(1);
  const std::string now = std::to_string(leader.now_ms);
  const auto effects_of = [&leader](const Words& words) {
    leader.Lead(words);
    return leader.log.Take();
  };
  CHECK(effects_of({"XADD", "s", "1-1", "f", "v"}) == Effects{{0, {"XADD", "s", "1-1", "f", "v"}}});
  CHECK(effects_of({"XADD", "s", "1-*", "f", "v"}) == Effects{{0, {"xadd", "s", "1-2", "f", "v"}}});
  CHECK(effects_of({"XADD", "s", "MAXLEN", "~", "1", "*", "f", "v"}) ==
        Effects{{0, {"xadd", "s", now + "-0", "f", "v"}}});
  CHECK(effects_of({"XADD", "s", "MAXLEN", "2", "*", "f", "v"}) ==
        Effects{{0, {"xadd", "s", "maxlen", "=", "2", now + "-1", "f", "v"}}});
  CHECK(effects_of({"XTRIM", "s", "MINID", now + "-1"}) ==
        Effects{{0, {"xtrim", "s", "maxlen", "=", "1"}}});

  effects_of({"XGROUP", "CREATE", "s", "g", "0"});
  CHECK(effects_of({"XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", ">"}) ==
        Effects{{0,
                 {"xclaim", "s", "g", "ann", "0", now + "-1", "time", now, "retrycount", "1",
                  "force", "justid"}},
                {0, {"xgroup", "setid", "s", "g", now + "-1", "entriesread", "4"}}});
  CHECK(effects_of({"XREADGROUP", "GROUP", "g", "bob", "STREAMS", "s", "0"}) ==
        Effects{{0, {"xgroup", "createconsumer", "s", "g", "bob"}}});
  effects_of({"XDEL", "s", now + "-1"});
  CHECK(effects_of({"XAUTOCLAIM", "s", "g", "bob", "0", "0"}) ==
        Effects{{0, {"xack", "s", "g", now + "-1"}}});
}

TEST_CASE("streams: a group that has counted as far as one can goes on") {
  Replica leader(1);
  leader.Lead({"XADD", "s", "1-1", "f", "v"});
  leader.Lead({"XADD", "s", "2-1", "f", "v"});
  leader.Lead({"XSETID", "s", "2-1", "ENTRIESADDED", "9223372036854775807"});
  leader.Lead({"XGROUP", "CREATE", "s", "g", "1-1", "ENTRIESREAD", "9223372036854775807"});
  leader.log.Take();
  leader.Lead({"XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", ">"});
  const Effect progress = leader.log.Take().back();
  CHECK(progress.words ==
        Words{"xgroup", "setid", "s", "g", "2-1", "entriesread", "9223372036854775807"});
}

TEST_CASE("streams: what changes nothing is not logged and leaves the key alone") {
  Replica leader(1);
  leader.Lead({"XADD", "s", "1-1", "f", "v"});
  leader.Lead({"XGROUP", "CREATE", "s", "g", "$"});
  leader.Lead({"XGROUP", "CREATECONSUMER", "s", "g", "ann"});
  leader.log.Take();

  struct Watch : storage::ChangeObserver {
    void OnChange(int, const storage::HashedKey&) override { ++changes; }
    void OnClear(int) override {}
    int changes = 0;
  } watch;
  leader.keyspace.set_observer(&watch);
  for (const Words& words : std::vector<Words>{
           {"XTRIM", "s", "MAXLEN", "1"},
           {"XTRIM", "s", "MAXLEN", "~", "1"},
           {"XDEL", "s", "2-1"},
           {"XACK", "s", "g", "1-1"},
           {"XCLAIM", "s", "g", "ann", "0", "1-1"},
           {"XAUTOCLAIM", "s", "g", "ann", "0", "0"},
           {"XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", ">"},
           {"XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", "0"},
           {"XGROUP", "DESTROY", "s", "h"},
           {"XGROUP", "DELCONSUMER", "s", "g", "bob"},
       }) {
    CAPTURE(words[0]);
    leader.Lead(words);
    CHECK(leader.log.Take().empty());
  }
  CHECK(watch.changes == 0);
  leader.keyspace.set_observer(nullptr);
}

// Runs a command that may wait.
std::string Run(Replica& leader, const Words& words, BlockRequest& request) {
  const std::vector<std::string_view> args(words.begin(), words.end());
  std::string out;
  resp::Writer writer(out, 2);
  leader.log.Begin(words);
  const Call::Environment environment = {.log = &leader.log, .memory = base::kUnlimitedMemory};
  Call call(args, writer, environment,
            {.keyspace = leader.keyspace,
             .now_ms = leader.now_ms,
             .database = 0,
             .may_expire = true,
             .block = &request});
  FindCommand(words[0])->handler(call);
  return out;
}

TEST_CASE("streams: a reader waits for what comes after the entry that was the last one") {
  Replica leader(1);
  leader.Lead({"XADD", "s", "1-1", "f", "v"});
  BlockRequest request;
  CHECK(Run(leader, {"XREAD", "BLOCK", "70", "STREAMS", "s", "t", "$", "$"}, request).empty());
  CHECK(request.keys == Words{"s", "t"});
  CHECK(request.timeout_ms == 70);
  CHECK(request.args == Words{"XREAD", "BLOCK", "70", "STREAMS", "s", "t", "1-1", "0-0"});

  const Words again = request.args;
  const std::string other = "t";
  request = {.changed = &other};
  leader.Lead({"XADD", "t", "MAXLEN", "0", "1-1", "f", "v"});
  CHECK(Run(leader, again, request).empty());
  CHECK(request.keys.size() == 2);

  const std::string key = "s";
  request = {.changed = &key};
  leader.Lead({"XADD", "s", "1-2", "f", "v"});
  CHECK(Run(leader, again, request) ==
        "*1\r\n*2\r\n$1\r\ns\r\n*1\r\n*2\r\n$3\r\n1-2\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n");
  CHECK(request.keys.empty());
}

TEST_CASE("streams: whoever waits with a group is told that it is gone") {
  Replica leader(1);
  const Words read = {"XREADGROUP", "GROUP", "g", "ann", "BLOCK", "0", "STREAMS", "s", ">"};
  leader.Lead({"XGROUP", "CREATE", "s", "g", "$", "MKSTREAM"});
  BlockRequest request;
  CHECK(Run(leader, read, request).empty());
  CHECK(request.keys == Words{"s"});

  leader.Lead({"XGROUP", "DESTROY", "s", "g"});
  const std::string key = "s";
  request = {.changed = &key};
  const std::string gone =
      "-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option\r\n";
  CHECK(Run(leader, read, request) == gone);
  leader.Lead({"DEL", "s"});
  request = {.changed = &key};
  CHECK(Run(leader, read, request) == gone);
  leader.Lead({"SET", "s", "no stream"});
  request = {.changed = &key};
  CHECK(Run(leader, read, request).starts_with("-WRONGTYPE"));
}

// A leader, and a follower that applies each of its effects.
struct StreamReplicas {
  // Returns the reply's words without the framing. "_" in the command is an empty word.
  std::string Say(const std::string& line) {
    CAPTURE(line);
    std::istringstream in(line);
    Words words{std::istream_iterator<std::string>(in), {}};
    std::ranges::replace(words, std::string("_"), std::string());
    const std::string reply = leader.Lead(words);
    Replicate();
    return Flat(reply);
  }
  void Replicate() {
    effects = leader.log.Take();
    follower.Apply(effects);
    CHECK(Dump(leader.keyspace) == Dump(follower.keyspace));
  }
  static std::string Flat(const std::string& reply) {
    std::istringstream in(reply);
    std::string flat;
    for (std::string word; in >> word;) {
      if (word[0] == '*' || word[0] == '$') continue;
      flat += (flat.empty() ? "" : " ") + word.substr(word[0] == ':' ? 1 : 0);
    }
    return flat;
  }
  static std::string Producers(Replica& replica, const std::string& key = "s") {
    const std::string info = Flat(replica.ReadStale({"xinfo", "stream", key}));
    const size_t begin = info.find("idmp-duration");
    return info.substr(begin, info.find(" groups") - begin);
  }
  void AddGroupWithEntries() {
    for (const char* id : {"1", "2", "3"}) Say(std::string("xadd s ") + id + " f v");
    Say("xgroup create s g 0");
  }

  Replica leader{1};
  Replica follower{2};
  Effects effects;
};

TEST_CASE_FIXTURE(StreamReplicas, "streams: + reads the last entry that exists") {
  AddGroupWithEntries();
  Say("xdel s 3");
  CHECK(Say("xread count 9 streams s none + +") == "s 2-0 f v");
}

TEST_CASE_FIXTURE(StreamReplicas, "streams: the lag counts only entries that a trim has left") {
  AddGroupWithEntries();
  Say("xreadgroup group g ann count 1 streams s >");
  Say("xtrim s maxlen 1");
  CHECK(Say("xinfo groups s").ends_with("entries-read 1 lag 1"));
}

TEST_CASE_FIXTURE(StreamReplicas, "streams: LIMIT stops before a larger block, also with DELREF") {
  AddGroupWithEntries();
  CHECK(Say("xtrim s maxlen ~ 0 limit 2 delref") == "0");
}

TEST_CASE_FIXTURE(StreamReplicas, "streams: CLAIM takes released, then idle, then new entries") {
  AddGroupWithEntries();
  Say("xreadgroup group g ann streams s >");
  Say("xadd s 4 f v");
  CHECK(Say("xnack s g fail ids 2 3 2") == "2");
  CHECK(Say("xpending s g - + 9") == "1-0 ann 0 1 2-0 -1 1 3-0 -1 1");
  CHECK(Say("xinfo consumers s g") == "name ann pending 1 idle 0 inactive 0");

  leader.now_ms = follower.now_ms += 50;
  const std::string now = std::to_string(leader.now_ms);
  const std::string all = "s 3-0 f v " + now + " 1 2-0 f v " + now + " 1 1-0 f v 50 1 4-0 f v 0 0";
  const Words read = {"xreadgroup", "group", "g", "bob", "claim", "50", "streams", "s", ">"};
  CHECK(Flat(follower.Lead(read)) == all);  // As after a failover.
  CHECK(Flat(leader.Lead(read)) == all);
  CHECK(Flat(leader.Lead({"xpending", "s", "g"})) == "4 1-0 4-0 bob 4");
}

TEST_CASE_FIXTURE(StreamReplicas, "streams: a blocked CLAIM creates its consumer and polls") {
  Say("xgroup create s g $ mkstream");
  BlockRequest request;
  const Words read = {"XREADGROUP", "GROUP", "g",       "ann", "CLAIM", "9",
                      "BLOCK",      "0",     "STREAMS", "s",   ">"};
  CHECK(Run(leader, read, request).empty());
  CHECK(request.polls);
  Replicate();
  CHECK(Say("xinfo consumers s g") == "name ann pending 0 idle 0 inactive -1");
}

TEST_CASE_FIXTURE(StreamReplicas, "streams: the consumer with the empty name owns no release") {
  AddGroupWithEntries();
  Say("xreadgroup group g _ streams s >");
  Say("xdel s 2");
  CHECK(Say("xnack s g fatal ids 1 1") == "1");
  CHECK(Say("xreadgroup group g _ streams s 0") == "s 2-0 3-0 f v");
  CHECK(Say("xnack s g silent ids 1 2") == "1");
  CHECK(Say("xgroup delconsumer s g _") == "1");
  CHECK(Say("xpending s g - + 9") == "1-0 -1 9223372036854775807 2-0 -1 0");
  CHECK(Say("xinfo consumers s g").empty());
  CHECK(follower.ReadStale({"xinfo", "consumers", "s", "g"}) == "*0\r\n");
  CHECK(Say("xgroup createconsumer s g _") == "1");
}

TEST_CASE_FIXTURE(StreamReplicas, "streams: a message adds one entry until it is forgotten") {
  const std::string first = Say("xadd s idmp p one * f v");
  CHECK(Say("xadd s idmp p one maxlen 0 * f w") == first);
  CHECK(Say("xadd s idmp q one * f v") != first);
  const std::string automatic = Say("xadd s idmpauto p maxlen 0 * a b c d");
  CHECK(Say("xadd s idmpauto p * c d a b") == automatic);
  CHECK(Producers(leader) ==
        "idmp-duration 100 idmp-maxsize 100 pids-tracked 2 iids-tracked 3 iids-added 3 "
        "iids-duplicates 2");
  CHECK(Producers(follower) == Producers(leader));

  leader.now_ms += 99'999;
  CHECK(Say("xadd s idmp p one * f v") == first);
  leader.now_ms += 1;
  CHECK(Say("xadd s idmp p one * f v") != first);

  CHECK(Say("xcfgset s idmp-maxsize 1") == "+OK");
  const std::string older = Say("xadd s idmp p one * f v");
  Say("xadd s idmp p two * f v");
  CHECK(Say("xadd s idmp p one * f v") != older);
  CHECK(Producers(follower) == Producers(leader));
}

TEST_CASE_FIXTURE(StreamReplicas, "streams: producers are copied, dumped and restored") {
  const std::string id = Say("xadd s idmpauto p * f v");
  const std::string bulk = leader.Lead({"dump", "s"});
  const size_t begin = bulk.find('\n') + 1;
  const std::string payload = bulk.substr(begin, bulk.size() - begin - 2);
  // The name that Redis 8.8 gives to this message.
  CHECK(payload.find("\x6e\x95\x72\x9e\xe7\x27\xf0\x81\x4a\xed\xff\xba\x55\x73") !=
        std::string::npos);
  leader.Lead({"restore", "restored", "0", payload});
  Replicate();
  REQUIRE(effects.size() == 2);
  CHECK(effects[0].words[3][0] == '\x13');  // For Redis 7.0.
  Say("copy s copied");
  for (const std::string key : {"restored", "copied"}) {
    CHECK(Say("xadd " + key + " idmpauto p * f v") == id);
    CHECK(Producers(follower, key) == Producers(leader, key));
  }
}

}  // namespace
}  // namespace server
