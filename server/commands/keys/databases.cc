#include "server/commands/keys/databases.h"

#include <optional>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/peer_commands.h"

namespace server::commands {

std::string DescribeDatabases(const storage::Keyspace& keyspace, int64_t now_ms) {
  std::string lines;
  for (int index = 0; index < keyspace.databases_in_use(); ++index) {
    const storage::Database& database = keyspace.database(index);
    if (database.size() == 0) continue;
    const auto ttl = static_cast<uint64_t>(database.average_expiry_ms(now_ms));
    lines += "db" + std::to_string(index) + "=" + std::to_string(database.size()) + "," +
             std::to_string(database.expiring_size()) + "," +
             std::to_string(ttl * database.expiring_size()) + "\n";
  }
  return lines;
}

void DatabasesInfo(Call& call) { call.reply.Bulk(DescribeDatabases(call.keyspace(), call.now_ms)); }

void Move(Call& call) {
  const std::optional<int64_t> index = ParseInteger(call.args[2]);
  if (!index) return call.reply.Error(kNotAnInteger);
  if (!FitsInt32(*index)) return call.reply.Error(kNotA32BitInteger);
  if (!call.has_database(*index)) return call.reply.Error(kNoSuchDatabase);
  if (*index == call.database()) return call.reply.Error(kSameObject);

  const auto target = static_cast<int>(*index);
  const storage::HashedKey key = call.Hash(call.args[1]);
  if (call.Find(key) == nullptr || call.FindIn(target, key) != nullptr) {
    return call.reply.Integer(0);
  }
  call.db().MoveTo(call.db(target), key);
  call.LogAsIs();
  call.Notify(KeyEvent::kGeneric, "move_from", key.key);
  call.Notify(KeyEvent::kGeneric, "move_to", key.key, target);
  call.reply.Integer(1);
}

void SwapDb(Call& call) {
  const std::optional<int64_t> first = ParseInteger(call.args[1]);
  if (!first || !FitsInt32(*first)) return call.reply.Error("ERR invalid first DB index");
  const std::optional<int64_t> second = ParseInteger(call.args[2]);
  if (!second || !FitsInt32(*second)) return call.reply.Error("ERR invalid second DB index");
  if (!call.has_database(*first) || !call.has_database(*second)) {
    return call.reply.Error(kNoSuchDatabase);
  }
  if (*first != *second) {
    call.keyspace().Swap(static_cast<int>(*first), static_cast<int>(*second));
    call.LogAsIs();
  }
  call.reply.Ok();
}

}  // namespace server::commands
