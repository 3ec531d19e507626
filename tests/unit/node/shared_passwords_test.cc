#include "server/node/shared_passwords.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace {

using server::ChangeSharedPassword;
using server::DocumentSet;
using server::PasswordChange;

DocumentSet Apply(DocumentSet documents, const PasswordChange& change) {
  for (const server::DocumentChange& one : change.documents) {
    documents.all.erase(one.name);
    if (one.bytes) documents.all[one.name] = {*one.bytes, 1};
  }
  return documents;
}

TEST_CASE("shared passwords: all count until the last node has the new one") {
  const auto is_member = [](std::string_view) { return true; };
  const std::vector<std::string> nodes = {"a", "b", "c"};
  DocumentSet documents;
  documents.all["acl/alice"] = {"on", 1};
  for (const std::string& node : nodes) {
    const PasswordChange change = ChangeSharedPassword(documents, node, "old", is_member);
    CHECK(change.added.empty());
    documents = Apply(documents, change);
  }
  CHECK(server::SharedPasswords(documents) == std::set<std::string>{"old"});
  CHECK(ChangeSharedPassword(documents, "a", "old", is_member).documents.empty());

  for (const std::string& node : nodes) {
    const PasswordChange change = ChangeSharedPassword(documents, node, "new", is_member);
    const bool is_first = node == "a";
    const bool is_last = node == "c";
    CHECK(change.added ==
          (is_first ? std::vector<std::string>{"new"} : std::vector<std::string>{}));
    CHECK(change.retired ==
          (is_last ? std::vector<std::string>{"old"} : std::vector<std::string>{}));
    documents = Apply(documents, change);
    CHECK(server::SharedPasswords(documents).contains("old") == !is_last);
    CHECK(server::SharedPasswords(documents).contains("new"));
  }
  CHECK(documents.all.contains("acl/alice"));
}

TEST_CASE("shared passwords: those of nodes that have left count no more") {
  DocumentSet documents;
  documents.all["password/gone"] = {"old", 1};
  documents.all["password/a"] = {"new", 1};
  const auto is_member = [](std::string_view node) { return node == "a"; };
  const PasswordChange change = ChangeSharedPassword(documents, "a", "new", is_member);
  CHECK(change.retired == std::vector<std::string>{"old"});
  CHECK(Apply(documents, change).all.size() == 1);
  // A node without a password has no document.
  CHECK(Apply(documents, ChangeSharedPassword(documents, "a", "", is_member)).all.empty());
}

}  // namespace
