#include "server/commands/http_keys.h"

#include <doctest/doctest.h>

#include "tests/unit/commands/commands_harness.h"

namespace server {
namespace {

using commands::EntityTag;

const std::string kNote = "note";

std::string Put(Replica& replica, const std::string& value, const std::string& type = "",
                const std::string& ttl_ms = "0", const std::string& match = "",
                const std::string& none_match = "") {
  return replica.Lead({"http.put", "key", kNote, value, type, ttl_ms, match, none_match});
}

std::string Get(Replica& replica, const std::string& match = "", const std::string& none_match = "",
                const std::string& with_value = "1") {
  return replica.Lead({"http.get", "key", kNote, with_value, match, none_match});
}

std::string Bulk(const std::string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

std::string Found(const std::string& value, const std::string& type,
                  const std::string& ttl = "-1") {
  return "*6\r\n:1\r\n" + Bulk(EntityTag(value)) + Bulk(type) + ":" + ttl +
         "\r\n:" + std::to_string(value.size()) + "\r\n" + Bulk(value);
}

const std::string kAbsent = "*1\r\n:0\r\n";
const std::string kFailed = "*1\r\n:-1\r\n";

std::string Stored(int result, const std::string& value) {
  return "*2\r\n:" + std::to_string(result) + "\r\n" + Bulk(EntityTag(value));
}

TEST_CASE("http keys: a value comes back with its tag, type and time to live, on followers too") {
  Replica leader(1);
  Replica follower(2);
  CHECK(Get(leader) == kAbsent);
  CHECK(Put(leader, std::string("a\0b", 3), "text/plain", "5000") ==
        Stored(1, std::string("a\0b", 3)));
  const std::vector<Effect> effects = leader.log.Take();
  const std::string at = std::to_string(leader.now_ms + 5000);
  REQUIRE(effects.size() == 2);
  CHECK(effects[0].words == Words{"set", "key", std::string("a\0b", 3), "pxat", at});
  follower.Apply(effects);
  leader.now_ms += 1000;
  CHECK(Get(leader) == Found(std::string("a\0b", 3), "text/plain", "4000"));
  CHECK(follower.ReadStale({"http.get", "key", kNote, "1", "", ""}) ==
        Found(std::string("a\0b", 3), "text/plain", "5000"));
  CHECK(leader.Lead({"GET", "key"}) == Bulk(std::string("a\0b", 3)));

  CHECK(Put(leader, "next") == Stored(0, "next"));
  CHECK(leader.log.Take() == std::vector<Effect>{{0, {"set", "key", "next"}}, {0, {"del", kNote}}});
  CHECK(Get(leader) == Found("next", ""));
  CHECK(leader.Lead({"DBSIZE"}) == ":1\r\n");
  leader.now_ms += 10'000;
  CHECK(Get(leader) == Found("next", ""));  // The first value's TTL is gone.
}

TEST_CASE("http keys: a value comes only if it is no larger than was asked for") {
  Replica leader(1);
  Put(leader, "12345");
  const std::string whole = Found("12345", "");
  const std::string without = whole.substr(0, whole.size() - Bulk("12345").size()) + "$-1\r\n";
  for (const char* with_value : {"1", "5", "262144"})
    CHECK(Get(leader, "", "", with_value) == whole);
  for (const char* with_value : {"0", "4", "-1", "x"})
    CHECK(Get(leader, "", "", with_value) == without);
}

TEST_CASE("http keys: a type is only that of the value it was given with") {
  Replica leader(1);
  Put(leader, "{}", "application/json");
  CHECK(Get(leader) == Found("{}", "application/json"));
  leader.Lead({"SET", "key", "other"});
  CHECK(Get(leader) == Found("other", ""));
  leader.Lead({"SET", "key", "{}"});
  CHECK(Get(leader) == Found("{}", "application/json"));
  leader.Lead({"SET", kNote, "nonsense"});
  CHECK(Get(leader) == Found("{}", ""));
  leader.Lead({"DEL", kNote});
  leader.Lead({"RPUSH", kNote, "x"});
  CHECK(Get(leader) == Found("{}", ""));
  CHECK(Put(leader, "{}", "text/x") == Stored(0, "{}"));  // It replaces any value.
  CHECK(Get(leader) == Found("{}", "text/x"));
}

TEST_CASE("http keys: without a note no type is kept, and the key is not taken for one") {
  Replica leader(1);
  CHECK(leader.Lead({"http.put", "k", "k", "v", "text/plain", "0", "", ""}) == Stored(1, "v"));
  CHECK(leader.Lead({"http.get", "k", "k", "1", "", ""}) == Found("v", ""));
  CHECK(leader.Lead({"http.delete", "k", "k", "", ""}) == ":1\r\n");
  CHECK(leader.Lead({"DBSIZE"}) == ":0\r\n");
}

TEST_CASE("http keys: conditions are checked and acted on as one") {
  Replica leader(1);
  const std::string one = EntityTag("1");
  const std::string two = EntityTag("2");
  CHECK(Put(leader, "1", "", "0", "*") == "*2\r\n:-1\r\n$0\r\n\r\n");  // Nothing there.
  CHECK(Put(leader, "1", "", "0", "", "*") == Stored(1, "1"));
  leader.log.Take();
  CHECK(Put(leader, "2", "", "0", "", "*") == Stored(-1, "1"));
  CHECK(Put(leader, "2", "", "0", two) == Stored(-1, "1"));
  CHECK(Put(leader, "2", "", "0", "", two + "," + one) == Stored(-1, "1"));
  CHECK(leader.log.Take().empty());
  CHECK(Get(leader) == Found("1", ""));
  CHECK(Put(leader, "2", "", "0", two + "," + one) == Stored(0, "2"));
  CHECK(Put(leader, "3", "", "0", "*", one) == Stored(0, "3"));

  CHECK(Get(leader, "", EntityTag("3")).starts_with("*6\r\n:-2\r\n"));
  CHECK(Get(leader, "", EntityTag("3")).ends_with("$-1\r\n"));
  CHECK(Get(leader, "", one) == Found("3", ""));
  CHECK(Get(leader, one) == kFailed);
  CHECK(Get(leader, EntityTag("3")) == Found("3", ""));
  CHECK(Get(leader, "", "", "0").ends_with(":1\r\n$-1\r\n"));

  CHECK(leader.Lead({"http.delete", "key", kNote, one, ""}) == ":-1\r\n");
  CHECK(leader.Lead({"http.delete", "key", kNote, EntityTag("3"), ""}) == ":1\r\n");
  // A missing key is missing, whatever the condition (RFC 9110 §13.2.1).
  CHECK(leader.Lead({"http.delete", "key", kNote, "*", ""}) == ":0\r\n");
  CHECK(leader.Lead({"http.delete", "key", kNote, "", ""}) == ":0\r\n");
  CHECK(Get(leader, "*") == kAbsent);
  CHECK(Get(leader, "", "*") == kAbsent);
}

TEST_CASE("http keys: deleting takes the type along") {
  Replica leader(1);
  Put(leader, "v", "text/plain");
  leader.log.Take();
  CHECK(leader.Lead({"http.delete", "key", kNote, "", ""}) == ":1\r\n");
  CHECK(leader.log.Take() == std::vector<Effect>{{0, {"del", kNote}}, {0, {"del", "key"}}});
  CHECK(leader.Lead({"DBSIZE"}) == ":0\r\n");
}

TEST_CASE("http keys: other types are read by nobody, replaced and deleted by anybody") {
  Replica leader(1);
  leader.Lead({"RPUSH", "key", "x"});
  CHECK(Get(leader).starts_with("-WRONGTYPE"));
  CHECK(Put(leader, "v", "", "0", EntityTag("x")) == "*2\r\n:-1\r\n$0\r\n\r\n");
  CHECK(Put(leader, "v", "", "0", "*") == Stored(0, "v"));
  for (const char* ttl : {"-1", "x", "9223372036854775807"}) {
    CHECK(Put(leader, "v", "", ttl).starts_with("-ERR"));
  }
  CHECK(leader.Lead({"DEL", "key"}) == ":1\r\n");
  leader.Lead({"RPUSH", "key", "x"});
  CHECK(leader.Lead({"http.delete", "key", kNote, "", ""}) == ":1\r\n");
}

}  // namespace
}  // namespace server
