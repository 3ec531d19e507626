#include "server/node/node_users.h"

#include <doctest/doctest.h>

#include "server/platform/acl/sha256.h"

TEST_CASE("node users: the password is shared again when one of its inputs changes") {
  int changes = 0;
  const auto count = [&changes](const auto&, const auto& done) {
    ++changes;
    done("");
  };
  server::NodeUsers users({.publish = [](const auto&, bool) {}, .change_definitions = count});
  server::Settings settings{};
  settings.requirepass = "old";
  REQUIRE(users.Start(settings).empty());
  uint64_t revision = 1;
  bool b_is_member = true;
  const auto is_member = [&](std::string_view node) { return node == "a" || b_is_member; };
  auto definitions = std::make_shared<server::DefinitionSet>();
  definitions->all["password/a"] = definitions->all["password/b"] = {server::acl::Sha256("old"), 1};
  users.OnDefinitions(definitions);
  users.SharePassword("a", revision, is_member);
  REQUIRE(changes == 0);

  SUBCASE("requirepass") {
    server::Settings changed = settings;
    changed.requirepass = "new";
    users.OnSettings(settings, changed);
  }
  SUBCASE("the definitions") { users.OnDefinitions(std::make_shared<server::DefinitionSet>()); }
  SUBCASE("the members") {
    b_is_member = false;
    ++revision;
  }
  users.SharePassword("a", revision, is_member);
  CHECK(changes == 1);
}
