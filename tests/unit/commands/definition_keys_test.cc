#include "server/api/definition_keys.h"

#include "tests/unit/commands/commands_harness.h"

namespace server {
namespace {

using commands::DecodeDefinitions;
using commands::DefinitionRows;

DefinitionRows Read(Replica& replica, const std::string& since) {
  const std::string reply = replica.Lead({"documents.read", "d", since});
  if (reply == "$-1\r\n") return {};
  const size_t line = reply.find("\r\n");
  const auto rows = DecodeDefinitions(reply.substr(line + 2, reply.size() - line - 4));
  REQUIRE(rows.has_value());
  return *rows;
}

TEST_CASE("definition keys: a change is made on the newest revision only, and followers have it") {
  Replica leader(1);
  Replica follower(2);
  CHECK(leader.Lead({"documents.change", "d", "0", "put", "a", "x", "put", "b", ""}) == ":1\r\n");
  CHECK(leader.Lead({"documents.change", "d", "0", "put", "a", "y"}) == ":0\r\n");
  CHECK(leader.Lead({"documents.change", "d", "1", "delete", "b", "delete", "c"}) == ":2\r\n");
  CHECK(leader.Lead({"documents.change", "d", "2", "put", "a"}).starts_with("-ERR"));
  const DefinitionRows rows = Read(leader, "0");
  CHECK(rows.revision == 2);
  CHECK(rows.rows == std::vector<commands::DefinitionRow>{{"a", 1, "x"}});
  follower.Apply(leader.log.Take());
  CHECK(Read(follower, "0") == rows);
  CHECK(Dump(follower.keyspace) == Dump(leader.keyspace));
}

TEST_CASE("definition keys: who has a revision gets the bytes of what is newer") {
  Replica leader(1);
  (void)leader.Lead({"documents.change", "d", "0", "put", "a", "x"});
  (void)leader.Lead({"documents.change", "d", "1", "put", "b", "y"});
  CHECK(Read(leader, "1").rows.size() == 2);
  for (const commands::DefinitionRow& row : Read(leader, "1").rows) {
    CHECK(row.bytes.has_value() == (row.name == "b"));
  }
  CHECK(leader.Lead({"documents.read", "d", "2"}) == "$-1\r\n");
}

}  // namespace
}  // namespace server
