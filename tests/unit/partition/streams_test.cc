// Tests the effects of stream commands and their blocking reads.
#include "storage/types/stream.h"
#include "tests/unit/partition/commands_harness.h"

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
  leader.Lead({"XGROUP", "CREATE", "s", "g", "0", "ENTRIESREAD", "9223372036854775807"});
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
  const Call::Environment environment = {.log = &leader.log};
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
  leader.Lead({"SET", "t", "no stream"});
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
  CHECK(Run(leader, read, request) ==
        "-NOGROUP the consumer group this client was blocked on no longer exists\r\n");
  leader.Lead({"DEL", "s"});
  request = {.changed = &key};
  CHECK(Run(leader, read, request) == "-UNBLOCKED the stream key no longer exists\r\n");
  leader.Lead({"SET", "s", "no stream"});
  request = {.changed = &key};
  CHECK(Run(leader, read, request) == "-UNBLOCKED the stream key no longer exists\r\n");
}

}  // namespace
}  // namespace server
