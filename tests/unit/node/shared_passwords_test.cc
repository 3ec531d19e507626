#include "server/node/shared_passwords.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace {

using server::ChangeSharedPassword;
using server::DefinitionSet;
using server::PasswordChange;

DefinitionSet Apply(DefinitionSet definitions, const PasswordChange& change) {
  for (const server::DefinitionChange& one : change.definitions) {
    definitions.all.erase(one.name);
    if (one.bytes) definitions.all[one.name] = {*one.bytes, 1};
  }
  return definitions;
}

TEST_CASE("shared passwords: all count until the last node has the new one") {
  const auto is_member = [](std::string_view) { return true; };
  const std::vector<std::string> nodes = {"a", "b", "c"};
  DefinitionSet definitions;
  definitions.all["acl/alice"] = {"on", 1};
  for (const std::string& node : nodes) {
    const PasswordChange change = ChangeSharedPassword(definitions, node, "old", is_member);
    CHECK(change.added.empty());
    definitions = Apply(definitions, change);
  }
  CHECK(server::SharedPasswords(definitions) == std::set<std::string>{"old"});
  CHECK(ChangeSharedPassword(definitions, "a", "old", is_member).definitions.empty());

  for (const std::string& node : nodes) {
    const PasswordChange change = ChangeSharedPassword(definitions, node, "new", is_member);
    const bool is_first = node == "a";
    const bool is_last = node == "c";
    CHECK(change.added ==
          (is_first ? std::vector<std::string>{"new"} : std::vector<std::string>{}));
    CHECK(change.retired ==
          (is_last ? std::vector<std::string>{"old"} : std::vector<std::string>{}));
    definitions = Apply(definitions, change);
    CHECK(server::SharedPasswords(definitions).contains("old") == !is_last);
    CHECK(server::SharedPasswords(definitions).contains("new"));
  }
  CHECK(definitions.all.contains("acl/alice"));
}

TEST_CASE("shared passwords: those of nodes that have left count no more") {
  DefinitionSet definitions;
  definitions.all["password/gone"] = {"old", 1};
  definitions.all["password/a"] = {"new", 1};
  const auto is_member = [](std::string_view node) { return node == "a"; };
  const PasswordChange change = ChangeSharedPassword(definitions, "a", "new", is_member);
  CHECK(change.retired == std::vector<std::string>{"old"});
  CHECK(Apply(definitions, change).all.size() == 1);
  // A node without a password has no definition.
  CHECK(Apply(definitions, ChangeSharedPassword(definitions, "a", "", is_member)).all.empty());
}

}  // namespace
