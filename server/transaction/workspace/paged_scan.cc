#include "server/transaction/workspace/paged_scan.h"

#include <algorithm>

#include "base/ascii.h"
#include "discovery/slots.h"
#include "server/commands/keys/scan_cursor.h"
#include "server/commands/type_name.h"

namespace server {
namespace {

// Listing so few names costs less than a page from each partition.
constexpr uint64_t kFewKeys = 128;

// The partition judges by its own clock, at the time of its lock.
bool MayHaveExpired(const KeyCopy& copy, int64_t now_ms) {
  constexpr int64_t kClockDifferenceMs = 60'000;
  return copy.expire_at_ms != storage::kNoExpiry &&
         copy.expire_at_ms <= now_ms + kClockDifferenceMs;
}

}  // namespace

std::optional<std::string> PagedScan::Reply(const Command& command,
                                            std::span<const std::string_view> args, int database) {
  if (command.verb() != Verb::kScanKeys) return std::nullopt;
  const int origin = keys_.OriginOf(database);
  if (origin == PartialKeyspace::kFlushed) return std::nullopt;
  std::string error;
  resp::Writer writer(error, 2);
  const Call::Environment environment{.memory = base::kUnlimitedMemory};
  Call call(args, writer, environment,
            {.keyspace = keys_.keyspace(), .now_ms = now_ms_, .database = database});
  const std::optional<uint64_t> cursor = commands::ParseCursor(args[1]);
  if (!cursor) {
    writer.Error(commands::kInvalidCursor);
    return error;
  }
  const auto options = commands::ParseScanOptions(call, 2, commands::Scanned::kKeys);
  if (!options) return error;
  // A cursor without a slot is a position in the list of all names.
  if (*cursor == 0 ? keys_.HasNames(origin) : !commands::RangeScan::NamesSlot(*cursor))
    return std::nullopt;
  return Answer({call,
                 *options,
                 {origin, *cursor, options->count, std::string(options->pattern),
                  base::ToLower(options->type)},
                 ScansForFamily(command, args)});
}

std::optional<std::string> PagedScan::Answer(const Query& query) {
  const PageName& name = query.page;
  commands::CountedBulks found(2);
  const ScanPage* page = keys_.FindPage(name);
  if (page == nullptr) return commands::ScanReply("0", found);  // This guess ends a loop.
  // As in Redis, one call returns a whole database that is no larger than COUNT.
  if (name.cursor == 0 && page->ends_range) {
    const std::optional<uint64_t> count = keys_.FindKeyCount(name.database);
    if (count && *count <= std::max<uint64_t>(name.count, kFewKeys)) return std::nullopt;
  }
  if (name.cursor == 0 || !own_keys_.contains(name.database)) FindOwnKeys(query);
  const std::set<std::string_view> own = OwnKeysOf(query);
  for (const std::string_view key : own) found.Add(key);
  size_t dropped = 0;
  for (const std::string& key : page->keys) {
    if (copies_.keys.contains({name.database, key}) && !Shows(query, key)) {
      ++dropped;
    } else if (!own.contains(key)) {
      found.Add(key);
    }
  }
  if (name.cursor == 0 && keys_.missing().size() == 0) {
    // A client that deletes the first page and starts over takes an empty page for the end.
    const bool shows_all = name.pattern == "*" && name.type.empty();
    if (shows_all && page->ends_range && own.empty() && dropped == page->keys.size())
      return std::nullopt;
    // A script that does so expects other keys there. And each start walks the workspace.
    const bool starts_over = !first_pages_.insert(name).second;
    if (starts_over && (dropped != 0 || query.call.db().size() > kFewKeys)) return std::nullopt;
  }
  return commands::ScanReply(std::to_string(page->next_cursor), found);
}

// An iteration need not return the keys that are created after its start.
void PagedScan::FindOwnKeys(const Query& query) {
  constexpr size_t kKeysAtOnce = 1024;
  std::multimap<uint16_t, OwnKey>& own = own_keys_[query.page.database];
  own.clear();
  const auto visit = [&](const storage::ItemHead& item) {
    const KeyName name(query.page.database, item.key());
    const auto known = copies_.keys.find(name);
    const KeyCopy* copy = known != copies_.keys.end() && known->second ? &*known->second : nullptr;
    const bool is_new = copy == nullptr || (MayHaveExpired(*copy, now_ms_) &&
                                            copy->expire_at_ms != item.expire_at_ms());
    if (is_new || copy->type != item.type() || item.type() == storage::Type::kFamily)
      own.emplace(map_.SlotOf(item.key()), OwnKey{name.second, !is_new});
  };
  uint64_t cursor = 0;
  do {
    cursor = query.call.db().Scan(cursor, kKeysAtOnce, visit);
  } while (cursor != 0);
}

// They are on the first page of their range. The script may end before the last, and the iteration
// may by then have passed the positions that they get in the partition.
std::set<std::string_view> PagedScan::OwnKeysOf(const Query& query) {
  std::set<std::string_view> keys;
  const auto range = commands::RangeScan::At(map_, query.page.cursor);
  if (range.partitions_cursor() != 0) return keys;
  const std::multimap<uint16_t, OwnKey>& own = own_keys_.at(query.page.database);
  const auto end = own.upper_bound(range.slots().last);
  for (auto each = own.lower_bound(range.slots().first); each != end; ++each) {
    const auto& [key, only_by_type] = each->second;
    if (only_by_type && query.page.type.empty()) continue;
    if (query.options.Matches(key) && Shows(query, key)) keys.insert(key);
  }
  return keys;
}

// Whether the key exists in the workspace, with the wanted type. A stub does not tell its family.
bool PagedScan::Shows(const Query& query, std::string_view key) {
  const auto find = [&](bool needs_value) {
    keys_.Provide(query.call.database(), key, needs_value);
    return query.call.db().FindLoaded(query.call.Hash(key));
  };
  const storage::Item* item = find(/*needs_value=*/false);
  if (item != nullptr && query.wants_family && item->type() == storage::Type::kFamily)
    item = find(/*needs_value=*/true);
  if (item == nullptr || query.call.IsExpired(*item)) return false;
  return query.page.type.empty() ||
         commands::EqualsIgnoreCase(commands::TypeName(*item), query.page.type);
}

}  // namespace server
