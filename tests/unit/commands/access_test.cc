#include "server/call/access.h"

#include <doctest/doctest.h>

#include "server/client/user_checks.h"
#include "tests/unit/commands/session_fakes.h"

namespace server {
namespace {

acl::Denied Try(FakeNode& node, std::string_view user, std::vector<std::string_view> args) {
  const Command* row = FindCommand(args[0]);
  REQUIRE(row != nullptr);
  if (!row->subcommands.empty()) row = FindSubcommand(*row, args[1]);
  return CheckAccess(*node.users().all()->Find(user), *row, args).denied;
}

TEST_CASE("access: a key needs the rights that the command uses it with") {
  FakeNode node;
  FakeSession& session = node.Connect(1);
  CHECK(node.Run(session, {"acl", "setuser", "u", "+@all", "%R~r*", "%W~w*", "~both"}) ==
        "+OK\r\n");
  using acl::Denied;
  CHECK(Try(node, "u", {"get", "r1"}) == Denied::kNo);
  CHECK(Try(node, "u", {"set", "r1", "v"}) == Denied::kKey);
  CHECK(Try(node, "u", {"set", "w1", "v"}) == Denied::kNo);
  CHECK(Try(node, "u", {"set", "w1", "v", "GET"}) == Denied::kKey);  // It reads as well.
  CHECK(Try(node, "u", {"set", "w1", "GET"}) == Denied::kNo);        // That is its value.
  CHECK(Try(node, "u", {"set", "both", "v", "GET"}) == Denied::kNo);
  CHECK(Try(node, "u", {"incr", "w1"}) == Denied::kKey);
  CHECK(Try(node, "u", {"mget", "r1", "both", "w1"}) == Denied::kKey);
  CHECK(Try(node, "u", {"lmove", "both", "w1", "left", "left"}) == Denied::kNo);
  CHECK(Try(node, "u", {"lmove", "r1", "w1", "left", "left"}) == Denied::kKey);  // It deletes.
  CHECK(Try(node, "u", {"sort", "r1", "store", "w1"}) == Denied::kNo);
  CHECK(Try(node, "u", {"sort", "r1", "store", "r2"}) == Denied::kKey);
  CHECK(Try(node, "u", {"get"}) == Denied::kNo);  // No key at all.
}

TEST_CASE("access: the name of a sharded channel is no key") {
  FakeNode node;
  FakeSession& session = node.Connect(1);
  CHECK(node.Run(session, {"acl", "setuser", "u", "+@all", "resetkeys", "&news"}) == "+OK\r\n");
  CHECK(node.Run(session, {"acl", "setuser", "v", "+@all", "~*", "resetchannels"}) == "+OK\r\n");
  for (const std::vector<std::string_view>& args : std::vector<std::vector<std::string_view>>{
           {"spublish", "news", "hello"}, {"ssubscribe", "news"}, {"sunsubscribe", "news"}}) {
    CAPTURE(args[0]);
    const bool listens_no_more = args[0] == "sunsubscribe";
    CHECK(Try(node, "u", args) == acl::Denied::kNo);
    CHECK(Try(node, "v", args) == (listens_no_more ? acl::Denied::kNo : acl::Denied::kChannel));
  }
  CHECK(Try(node, "u", {"spublish", "other", "hello"}) == acl::Denied::kChannel);
}

TEST_CASE("access: HTTP has the rights of the commands that it stands for") {
  FakeNode node;
  FakeSession& session = node.Connect(1);
  CHECK(node.Run(session, {"acl", "setuser", "u", "+get", "~k*"}) == "+OK\r\n");
  CHECK(Try(node, "u", {"http.get", "k1", "note", "1", "", ""}) == acl::Denied::kNo);
  CHECK(Try(node, "u", {"http.get", "x", "note", "1", "", ""}) == acl::Denied::kKey);
  CHECK(Try(node, "u", {"http.delete", "k1", "note", "", ""}) == acl::Denied::kCommand);
}

TEST_CASE("access: a session's rights follow its user") {
  FakeNode node;
  FakeSession& session = node.Connect(1);
  CHECK_FALSE(IsRestricted(session));
  CHECK(node.Run(session, {"acl", "setuser", "u", "on", "nopass", "+@all", "~*"}) == "+OK\r\n");
  CHECK(node.Run(session, {"auth", "u", ""}) == "+OK\r\n");
  CHECK(IsRestricted(session));  // No channels.
  CHECK(node.Run(session, {"acl", "setuser", "u", "allchannels"}) == "+OK\r\n");
  CHECK(node.Run(session, {"auth", "u", ""}) == "+OK\r\n");
  CHECK_FALSE(IsRestricted(session));
  CHECK(node.Run(session, {"acl", "whoami"}) == "$1\r\nu\r\n");
}

TEST_CASE("access: ACL tells what there is, and what would be denied") {
  FakeNode node;
  FakeSession& session = node.Connect(1);
  CHECK(node.Run(session, {"acl", "list"}) ==
        "*1\r\n$51\r\nuser default on nopass sanitize-payload ~* &* +@all\r\n");
  CHECK(node.Run(session, {"acl", "users"}) == "*1\r\n$7\r\ndefault\r\n");
  CHECK(node.Run(session, {"acl", "getuser", "nobody"}) == "$-1\r\n");
  CHECK(node.Run(session, {"acl", "setuser", "u", "+config|get", "~k"}) == "+OK\r\n");
  CHECK(node.Run(session, {"acl", "dryrun", "u", "config", "set", "a", "b"}) ==
        "$57\r\nUser u has no permissions to run the 'config|set' command\r\n");
  CHECK(node.Run(session, {"acl", "dryrun", "u", "config", "get", "a"}) == "+OK\r\n");
  CHECK(node.Run(session, {"acl", "deluser", "u", "nobody"}) == ":1\r\n");
  CHECK(node.Run(session, {"acl", "deluser", "default"}) ==
        "-ERR The 'default' user cannot be removed\r\n");
}

TEST_CASE("access: ACL LOG counts what is alike, the newest first") {
  FakeNode node;
  FakeSession& session = node.Connect(1);
  for (const std::string_view user : {"a", "b", "a"}) {
    CHECK(node.Run(session, {"auth", user, "x"}).starts_with("-WRONGPASS"));
  }
  const std::string log = node.Run(session, {"acl", "log"});
  CHECK(log.starts_with("*2\r\n*20\r\n$5\r\ncount\r\n:2\r\n$6\r\nreason\r\n$4\r\nauth\r\n"));
  CHECK(node.Run(session, {"acl", "log", "reset"}) == "+OK\r\n");
  CHECK(node.Run(session, {"acl", "log"}) == "*0\r\n");
}

}  // namespace
}  // namespace server
