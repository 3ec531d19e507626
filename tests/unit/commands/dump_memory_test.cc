#include <doctest/doctest.h>

#include "server/call/call.h"
#include "server/commands/keys/dump.h"
#include "tests/unit/fixed_budget.h"

namespace server {
namespace {

TEST_CASE("dump: without memory, DUMP and the RESTORE of a small payload change nothing") {
  storage::Keyspace keyspace(1);
  storage::Database& database = keyspace.database(0);
  const storage::HashedKey key = keyspace.Hash("k");
  FixedBudget budget(1 << 20);
  const auto run = [&](void (*handler)(Call&), const std::vector<std::string_view>& args) {
    std::string reply;
    resp::Writer writer(reply, 2);
    const Call::Environment environment{.memory = budget};
    Call call(args, writer, environment, {.keyspace = keyspace, .now_ms = 1, .database = 0});
    handler(call);
    return reply.substr(0, 4);
  };
  database.PutString(key, std::string(2 << 20, 'x'));
  CHECK(run(commands::Dump, {"dump", "k"}) == "-OOM");
  const std::string payload = commands::PayloadOf(*database.FindLoaded(key));
  REQUIRE(payload.size() < base::kUnreservedBytes);
  database.PutString(key, "old");
  CHECK(run(commands::Restore, {"restore", "k", "0", payload, "replace"}) == "-OOM");
  CHECK(database.FindLoaded(key)->string() == "old");
  CHECK(budget.held_bytes == 0);
}

}  // namespace
}  // namespace server
