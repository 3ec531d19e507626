// Leases and tags on one partition, across changes of its leader.
#include "base/field_codec.h"
#include "server/commands/cache/sweep.h"
#include "storage/keyspace/note_index.h"
#include "storage/keyspace/undo_log.h"
#include "storage/keyspace/value_codec.h"
#include "tests/unit/commands/commands_harness.h"

namespace server {
namespace {

// The replicas take turns in leading, so each command follows a failover.
class TakingTurns {
 public:
  std::string Run(const Words& words) {
    std::string reply = leader().Lead(words);
    ++turn_;
    leader().Apply(replicas_[(turn_ + 1) % 2].log.Take());
    REQUIRE(Dump(replicas_[0].keyspace) == Dump(replicas_[1].keyspace));
    return reply;
  }
  // CACHE.GET, as "state value token", with "-" for nil and "+" for a token.
  std::string Get(const Words& options = {}, const std::string& key = "k") {
    Words words = {"cache.get", key};
    words.insert(words.end(), options.begin(), options.end());
    const std::string reply = Run(words);
    REQUIRE_MESSAGE(reply.starts_with("*3\r\n"), reply);
    std::string_view rest = std::string_view(reply).substr(4);
    const std::string state = TakeBulk(rest);
    const std::string value = TakeBulk(rest);
    const std::string granted = TakeBulk(rest);
    if (granted != "-") token = granted;
    return state + " " + value + (granted != "-" ? " +" : " -");
  }
  bool Store(const Words& options = {}) {
    Words words = {"cache.set", "k", "new", "lease", token};
    words.insert(words.end(), options.begin(), options.end());
    return Run(words) == "+OK\r\n";
  }
  commands::SweepReply Sweep(const commands::SweepRequest& request) {
    const std::string reply = Run({"cache.sweep", base::EncodeFields(request)});
    std::string_view rest = reply;
    return base::DecodeFields<commands::SweepReply>(TakeBulk(rest)).value();
  }
  uint64_t Invalidate(const std::string& tag, int64_t stale_ms = 0) {
    return Sweep({tag, stale_ms, 1000}).keys;
  }
  void Pass(int64_t time_ms) {
    for (Replica& replica : replicas_) replica.now_ms += time_ms;
  }
  Replica& leader() { return replicas_[turn_ % 2]; }

  std::string token;

 private:
  static std::string TakeBulk(std::string_view& rest) {
    const size_t begin = rest.find('\n') + 1;
    const int size = std::stoi(std::string(rest.substr(1, begin)));
    rest.remove_prefix(begin);
    if (size < 0) return "-";
    std::string bulk(rest.substr(0, static_cast<size_t>(size)));
    rest.remove_prefix(bulk.size() + 2);
    return bulk;
  }

  Replica replicas_[2] = {Replica(1), Replica(2)};
  size_t turn_ = 0;
};

TEST_CASE("leases: one caller gets the token, and the key does not exist until it stores") {
  TakingTurns cache;
  CHECK(cache.Get() == "miss - +");
  CHECK(cache.Run({"get", "k"}) == "$-1\r\n");
  CHECK(cache.Run({"getex", "k", "ex", "9"}) == "$-1\r\n");
  CHECK(cache.Run({"dbsize"}) == ":0\r\n");
  CHECK(cache.Run({"keys", "*"}) == "*0\r\n");
  CHECK(cache.Run({"randomkey"}) == "$-1\r\n");
  CHECK(cache.Run({"cache.tag", "k", "t"}) == "$-1\r\n");
  CHECK(cache.Get() == "miss - -");
  CHECK(cache.Store());
  CHECK(cache.Get() == "fresh new -");
  CHECK(!cache.Store());
  CHECK(!cache.leader()
             .keyspace.database(0)
             .FindLoaded(cache.leader().keyspace.Hash("k"))
             ->has_note());
}

TEST_CASE("leases: RANDOMKEY finds the one key among many leases") {
  Replica leader(1);
  for (int i = 0; i < 2000; ++i) leader.Lead({"cache.get", std::to_string(i)});
  leader.Lead({"set", "k", "v"});
  CHECK(leader.Lead({"randomkey"}) == "$1\r\nk\r\n");
}

TEST_CASE("leases: a lease that lapses or is released goes to the next caller") {
  TakingTurns cache;
  cache.Get({"lease", "100"});
  cache.Pass(99);
  CHECK(cache.Run({"cache.renew", "k", cache.token, "100"}) == ":1\r\n");
  cache.Pass(99);
  CHECK(cache.Get() == "miss - -");
  cache.Pass(1);
  const std::string lapsed = cache.token;
  CHECK(cache.Get() == "miss - +");
  CHECK(cache.Run({"cache.set", "k", "old", "lease", lapsed}) == "$-1\r\n");
  CHECK(cache.Run({"cache.renew", "k", lapsed, "0"}) == ":0\r\n");
  CHECK(cache.Run({"cache.renew", "k", cache.token, "0"}) == ":1\r\n");
  CHECK(cache.leader().keyspace.size() == 0);
  CHECK(cache.Get() == "miss - +");
}

TEST_CASE("leases: every write overtakes a lease, on a missing, a stale or a fresh key") {
  const Words writes[] = {{"set", "k", "2"},        {"del", "k"},         {"incr", "k"},
                          {"append", "k", "2"},     {"expire", "k", "9"}, {"flushdb"},
                          {"rename", "other", "k"}, {"mset", "k", "2"},   {"move", "k", "1"}};
  for (const Words& write : writes) {
    for (const int64_t age_ms : {50, 150, 250}) {
      CAPTURE(write[0]);
      CAPTURE(age_ms);
      TakingTurns cache;
      cache.Run({"set", "other", "3"});
      cache.Run({"cache.set", "k", "1", "px", "100", "stale", "100"});
      cache.Pass(age_ms);
      REQUIRE(cache.Get({"early", "80"}).ends_with('+'));
      cache.Run(write);
      CHECK(!cache.Store());
    }
  }
}

TEST_CASE("leases: one reader refreshes early, and only CACHE.GET sees the stale value") {
  TakingTurns cache;
  cache.Run({"cache.set", "k", "old", "px", "100", "stale", "100"});
  CHECK(cache.Get({"early", "50"}) == "fresh old -");
  cache.Pass(60);
  CHECK(cache.Get({"early", "50"}) == "fresh old +");
  CHECK(cache.Get({"early", "50"}) == "fresh old -");
  cache.Pass(40);
  CHECK(cache.Run({"get", "k"}) == "$-1\r\n");
  CHECK(cache.Run({"ttl", "k"}) == ":-2\r\n");
  CHECK(cache.Get() == "stale old -");
  CHECK(cache.Get({"nostale"}) == "miss - -");
  cache.Pass(100);
  CHECK(cache.Get() == "miss - -");
  CHECK(cache.Store({"tags", "1", "t"}));
}

TEST_CASE("tags: an invalidation overtakes earlier leases that store its tag, and no others") {
  TakingTurns cache;
  cache.Get();
  cache.Invalidate("a");
  cache.Run({"cache.renew", "k", cache.token, "5000"});
  CHECK(!cache.Store({"tags", "2", "b", "a"}));
  CHECK(cache.Get() == "miss - +");
  cache.Invalidate("b");
  cache.Get({}, "another");
  CHECK(cache.Run({"cache.set", "another", "v", "lease", cache.token, "tags", "2", "a", "b"}) ==
        "+OK\r\n");
  cache.Run({"del", "k"});
  cache.Get();
  cache.Invalidate("c");
  CHECK(cache.Store({"tags", "2", "a", "b"}));
}

TEST_CASE("tags: a lease whose fences are unknown stores no tag") {
  TakingTurns cache;
  cache.Get();
  cache.Invalidate("a");
  storage::Keyspace& keyspace = cache.leader().keyspace;
  storage::Database& database = keyspace.database(0);
  std::string tags;
  storage::Tags::Add("a", tags);
  SUBCASE("after an undo") {
    storage::UndoLog undo(keyspace);
    cache.leader().Lead({"del", "k"});
    cache.leader().Lead({"cache.set", "x", "v", "tags", "1", "t"});
    undo.Undo();
    cache.leader().log.Take();
    CHECK(!cache.Store({"tags", "1", "a"}));
  }
  SUBCASE("after too many invalidations") {
    for (size_t i = 0; i < storage::NoteIndex::kTagFencesMax; ++i)
      database.notes().FenceTag(std::to_string(i));
    CHECK(database.notes().memory_bytes() < 2 << 20);
    CHECK(!cache.Store({"tags", "1", "a"}));
  }
  SUBCASE("after a checkpoint") {
    std::string row;
    storage::EncodeValue(*database.FindLoaded(keyspace.Hash("k")), row);
    Replica loaded(3);
    loaded.keyspace.database(0).Insert(loaded.keyspace.Hash("k"),
                                       storage::DecodeValue("k", row, 3)->release());
    CHECK(loaded.Lead({"cache.renew", "k", cache.token, "100"}) == ":1\r\n");
    CHECK(loaded.Lead({"cache.set", "k", "v", "lease", cache.token, "tags", "1", "a"}) ==
          "$-1\r\n");
  }
}

TEST_CASE("tags: they stay while the deadline would, and go with their key") {
  TakingTurns cache;
  const size_t empty_bytes = cache.leader().keyspace.database(0).table_bytes();
  for (const std::string key : {"kept", "replaced", "expired", "renamed", "copied"})
    cache.Run({"cache.set", key, "1", "px", key == "expired" ? "1" : "1000", "tags", "1", "t"});
  cache.Run({"hset", "hash", "f", "v"});
  CHECK(cache.Run({"cache.tag", "hash", "t", "u", "t"}) == ":2\r\n");
  cache.Run({"hset", "hash", "g", "v"});
  cache.Run({"incr", "kept"});
  cache.Run({"increx", "kept", "ex", "50"});
  cache.Run({"append", "kept", std::string(1000, '0')});
  cache.Run({"set", "replaced", "2"});
  cache.Run({"rename", "renamed", "moved"});
  cache.Run({"copy", "copied", "copy"});
  cache.Pass(1);
  cache.Run({"get", "expired"});
  CHECK(cache.Run({"cache.tags", "hash"}) == "*2\r\n$1\r\nt\r\n$1\r\nu\r\n");
  const commands::SweepReply swept = cache.Sweep({"t", 0, 1000});
  CHECK(swept.keys == 5);
  CHECK(swept.last_move_of_tag == swept.last_move);
  CHECK(swept.last_move != 0);
  CHECK(cache.Sweep({"u", 0, 0}).last_move_of_tag == 0);
  CHECK(cache.Run({"keys", "*"}) == "*1\r\n$8\r\nreplaced\r\n");
  CHECK(cache.leader().keyspace.database(0).notes().memory_bytes() < 100);
  cache.Run({"flushall"});
  CHECK(cache.leader().keyspace.memory_bytes() == empty_bytes);
}

TEST_CASE("tags: marking keys stale keeps strings on offer, but not beyond their own time") {
  TakingTurns cache;
  cache.Run({"cache.set", "k", "old", "tags", "2", "t", "u"});
  cache.Run({"cache.set", "short", "old", "px", "10", "tags", "1", "t"});
  cache.Run({"sadd", "set", "m"});
  cache.Run({"cache.tag", "set", "t"});
  CHECK(cache.Invalidate("t", 100) == 3);
  CHECK(cache.Run({"dbsize"}) == ":0\r\n");
  cache.Pass(10);
  CHECK(cache.Get({}, "short") == "miss - +");
  CHECK(cache.Get() == "stale old +");
  CHECK(cache.Invalidate("u") == 0);
  CHECK(!cache.Store());
  CHECK(cache.Get() == "miss - +");
}

TEST_CASE("tags: a sweep misses no key, although each leader has its own order") {
  TakingTurns cache;
  for (int i = 0; i < 100; ++i) cache.Run({"cache.set", std::to_string(i), "v", "tags", "1", "t"});
  commands::SweepReply last;
  uint64_t keys = 0;
  for (int step = 0; step == 0 || last.next.position != 0; ++step) {
    if (step % 3 == 0) cache.Run({"dbsize"});  // The same replica leads again.
    last = cache.Sweep({"t", 0, 7, last.next});
    CHECK(last.keys <= 7);
    keys += last.keys;
  }
  CHECK(keys == 100);
}

TEST_CASE("leases: bad input is refused and changes nothing") {
  TakingTurns cache;
  cache.Run({"cache.set", "k", "v", "tags", "1", "first"});
  cache.Run({"rpush", "list", "v"});
  Words many = {"cache.tag", "k"};
  for (size_t i = 0; i < storage::kTagsMax; ++i) many.push_back(std::to_string(i));
  const std::pair<Words, std::string> cases[] = {
      {many, "at most 64 tags"},
      {{"cache.tag", "k", "good", ""}, "1 to 256 bytes"},
      {{"cache.set", "k", "w", "tags", "1", std::string(257, 't')}, "1 to 256 bytes"},
      {{"cache.set", "k", "w", "tags"}, "syntax"},
      {{"cache.set", "k", "w", "tags", "t", "ex", "10"}, "number of tags"},
      {{"cache.set", "k", "w", "tags", "2", "t"}, "number of tags"},
      {{"cache.set", "k", "w", "stale", "5"}, "needs an expiry"},
      {{"cache.set", "k", "w", "ex", "0"}, "invalid expire time"},
      {{"cache.set", "k", "w", "ex", "1", "px", "1"}, "syntax"},
      {{"cache.get", "none", "lease", "0"}, "LEASE must be"},
      {{"cache.get", "none", "wait", "soon"}, "WAIT must be"},
      {{"cache.get", "none", "early"}, "syntax"},
      {{"cache.get", "list"}, "WRONGTYPE"},
      {{"cache.renew", "k", "x", "-1"}, "from 0 to 3600000"}};
  for (const auto& [words, error] : cases) {
    const std::string reply = cache.leader().Lead(words);
    CHECK_MESSAGE(reply.find(error) != std::string::npos, reply);
    CHECK(cache.leader().log.Take().empty());
  }
}

}  // namespace
}  // namespace server
