#include "server/api/user_usages.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

namespace server {
namespace {

TEST_CASE("usage: a reset hides the totals from INFO only, and leaves the rates") {
  UserUsages users;
  UserUsages::Row& row = users.Join("ada");
  users.Sample(1000);
  users.Add(row, {.commands = 10});
  users.Reset();
  users.Add(row, {.commands = 30});
  users.Sample(3000);
  CHECK(users.Read(UserUsages::Since::kStart).at(0).total.commands == 40);
  const UserUsage shown = users.Read(UserUsages::Since::kReset).at(0);
  CHECK(shown.total.commands == 30);
  CHECK(shown.recent.PerSecond(&Usage::commands) == 20);
}

TEST_CASE("usage: a new user replaces one that has left, and otherwise counts with the others") {
  UserUsages users;
  const auto has = [&users](std::string_view name) {
    return std::ranges::contains(users.Read(UserUsages::Since::kStart), name, &UserUsage::user);
  };
  users.Leave(users.Join("older"), /*closes=*/true);
  users.Leave(users.Join("newer"), /*closes=*/true);
  for (size_t i = 1; i < UserUsages::kUsersMax; ++i) users.Join(std::to_string(i));
  CHECK(!has("older"));
  CHECK(has("newer"));
  for (const char* name : {"last", "beyond", "further"}) users.Join(name);
  CHECK(has("last"));
  const std::vector<UserUsage> all = users.Read(UserUsages::Since::kStart);
  CHECK(all.size() == UserUsages::kUsersMax + 1);
  CHECK(all.front().user.empty());
  CHECK(all.front().connections == 2);
}

}  // namespace
}  // namespace server
