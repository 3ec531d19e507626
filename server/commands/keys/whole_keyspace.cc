#include "server/commands/keys/whole_keyspace.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/ascii.h"
#include "discovery/home_keys.h"
#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/peer_commands.h"
#include "server/commands/count_as.h"
#include "server/commands/keys/scan_cursor.h"
#include "server/commands/scan_options.h"
#include "server/commands/type_name.h"

namespace server::commands {
namespace {

// Returns false after an error reply. SYNC and ASYNC are equivalent, because memory is always freed
// incrementally.
bool FlushOptionsAreValid(Call& call) {
  if (call.args.size() == 1) return true;
  const bool known = call.args.size() == 2 && (EqualsIgnoreCase(call.args[1], "async") ||
                                               EqualsIgnoreCase(call.args[1], "sync"));
  if (!known) call.reply.Error(kSyntaxError);
  return known;
}

}  // namespace

void DbSize(Call& call) {
  call.ReadsWholeKeyspace();
  call.reply.Integer(static_cast<int64_t>(call.db().Visible().keys));
}

void Keys(Call& call) {
  call.ReadsWholeKeyspace();
  const ScanOptions options{.pattern = call.args[1]};
  CountedBulks found(call);
  uint64_t cursor = 0;
  do {
    cursor = call.db().Scan(cursor, call.db().size(), [&](const storage::ItemHead& item) {
      if (options.Matches(item.key()) && !call.IsExpired(item)) found.Add(item.key());
    });
  } while (cursor != 0);
  if (found.Check()) found.SendTo(call.reply);
}

void Scan(Call& call) {
  const std::optional<uint64_t> cursor = ParseCursor(call.args[1]);
  if (!cursor) return call.reply.Error(kInvalidCursor);
  const std::optional<ScanOptions> options = ParseScanOptions(call, 2, Scanned::kKeys);
  if (!options) return;
  call.ReadsWholeKeyspace();

  CountedBulks found(call);
  const std::string type = base::ToLower(options->type);
  const auto visit = [&](const storage::ItemHead& item) {
    if (!type.empty() && !EqualsIgnoreCase(TypeName(item), type)) return;
    if (options->Matches(item.key()) && !call.IsExpired(item)) found.Add(item.key());
  };
  const uint64_t next =
      ScanChecked(call.db(), call.keyspace().hash_seed(), *cursor, options->count, visit);
  ReplyScan(call, next, found);
}

void RandomKey(Call& call) {
  call.ReadsWholeKeyspace();
  constexpr int kTries = 100;
  for (int i = 0; i < kTries; ++i) {
    const storage::ItemHead* item = call.db().Random(call.Random());
    if (item == nullptr) break;
    if (!call.IsExpired(*item)) return call.reply.Bulk(item->key());
  }
  // Nearly all keys are hidden or expired. Only a scan can tell whether any other is left.
  const storage::ItemHead* any = nullptr;
  for (uint64_t cursor = 0; any == nullptr && call.db().Visible().keys > 0;) {
    cursor = call.db().Scan(cursor, kTries, [&](const storage::ItemHead& item) {
      if (any != nullptr || item.hidden() || call.keyspace().IsForeign(item.key())) return;
      if (!call.IsExpired(item)) any = &item;
    });
    if (cursor == 0) break;
  }
  if (any == nullptr) return call.reply.Null();
  call.reply.Bulk(any->key());
}

void FlushDb(Call& call) {
  if (!FlushOptionsAreValid(call)) return;
  // Flush even an empty database, because tracking clients must always be notified.
  CountAs(call, call.db().size());
  call.keyspace().Clear(call.database());
  call.LogAsIs();
  call.reply.Ok();
}

void FlushAll(Call& call) {
  if (!FlushOptionsAreValid(call)) return;
  CountAs(call, call.keyspace().size());
  call.keyspace().ClearAll();
  call.LogAsIs();
  call.reply.Ok();
}

void ApplyPartialFlush(Call& call) {
  constexpr size_t kKeysAtOnce = 1000;
  std::vector<discovery::KeySet> sets;
  for (size_t i = 1; i < call.args.size(); i = std::max<size_t>(i + 1, 3)) {
    std::optional<discovery::KeySet> set = discovery::KeySet::Parse(call.args[i]);
    if (!set) return call.reply.Error(kSyntaxError);
    sets.push_back(std::move(*set));
  }
  const auto is_flushed = [&](std::string_view key) {
    return !call.keyspace().IsForeign(key) &&
           std::ranges::all_of(sets, [key](const auto& set) { return set.ContainsKey(key); });
  };
  const std::string_view only = call.args.size() > 2 ? call.args[2] : "*";
  for (const int index : std::vector<int>(std::from_range, call.keyspace().databases_in_use())) {
    if (only != "*" && ParseInteger(only) != index) continue;
    uint64_t cursor = 0;
    do {
      std::vector<std::string> names;
      cursor = call.db(index).Scan(cursor, kKeysAtOnce, [&](const storage::ItemHead& item) {
        if (is_flushed(item.key())) names.emplace_back(item.key());
      });
      for (const std::string& name : names) call.db(index).Delete(call.Hash(name));
    } while (cursor != 0);
  }
}

std::string DescribeDatabases(const storage::Keyspace& keyspace, int64_t now_ms) {
  std::string lines;
  for (const int index : keyspace.databases_in_use()) {
    const storage::Database& database = keyspace.database(index);
    const auto [keys, expiring] = database.Visible();
    if (keys == 0) continue;
    const auto ttl = static_cast<uint64_t>(database.average_expiry_ms(now_ms));
    lines += "db" + std::to_string(index) + "=" + std::to_string(keys) + "," +
             std::to_string(expiring) + "," + std::to_string(ttl * expiring) + "\n";
    if (const size_t hashes = database.hashes_expiring_size(); hashes != 0)
      lines += "hashes" + std::to_string(index) + "=" + std::to_string(hashes) + "\n";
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
