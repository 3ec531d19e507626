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
  const bool scans = command.verb() == Verb::kScanKeys;
  if (!scans && command.verb() != Verb::kListKeys && command.verb() != Verb::kCountKeys)
    return std::nullopt;
  const int origin = keys_.OriginOf(database);
  if (origin == PartialKeyspace::kFlushed || (!scans && keys_.HasNames(origin)))
    return std::nullopt;
  std::string reply;
  resp::Writer writer(reply, 2);
  const Call::Environment environment{.memory = base::kUnlimitedMemory};
  Call call(args, writer, environment,
            {.keyspace = keys_.keyspace(), .now_ms = now_ms_, .database = database});
  if (scans) return Scan(command, call, origin);
  keys_.LockAll();
  return command.verb() == Verb::kListKeys ? ListKeys(call, origin) : CountKeys(call, origin);
}

std::string PagedScan::ListKeys(Call& call, int origin) {
  constexpr size_t kKeysAtOnce = 1024;
  const commands::ScanOptions options{.pattern = call.args[1]};
  commands::CountedBulks found(2);
  PageName name{
      .database = origin, .pattern = std::string(call.args[1]), .kind = PageName::Kind::kKeys};
  for (; name.cursor < map_.partitions(); ++name.cursor) {
    const ScanPage* page = keys_.FindPage(name);
    if (page == nullptr) continue;
    for (const std::string& key : page->keys) {
      if (copies_.keys.contains({origin, key})) {  // The workspace knows better.
        keys_.Provide(call.database(), key, /*needs_value=*/false);
      } else {
        found.Add(key);
      }
    }
  }
  uint64_t cursor = 0;
  do {
    cursor = call.db().Scan(cursor, kKeysAtOnce, [&](const storage::ItemHead& item) {
      if (options.Matches(item.key()) && !call.IsExpired(item)) found.Add(item.key());
    });
  } while (cursor != 0);
  found.SendTo(call.reply);
  return std::move(call.reply.out());
}

std::string PagedScan::CountKeys(Call& call, int origin) {
  uint64_t keys = call.db().Visible().keys;
  PageName name{.database = origin, .kind = PageName::Kind::kSize};
  for (; name.cursor < map_.partitions(); ++name.cursor) {
    if (const ScanPage* page = keys_.FindPage(name)) keys += page->size;
  }
  call.reply.Integer(
      static_cast<int64_t>(keys - std::min<uint64_t>(keys, keys_.CountCopied(origin))));
  return call.reply.out();
}

std::optional<std::string> PagedScan::Scan(const Command& command, Call& call, int origin) {
  const std::optional<uint64_t> cursor = commands::ParseCursor(call.args[1]);
  if (!cursor) {
    call.reply.Error(commands::kInvalidCursor);
    return call.reply.out();
  }
  const auto options = commands::ParseScanOptions(call, 2, commands::Scanned::kKeys);
  if (!options) return call.reply.out();
  // A cursor without a slot is a position in the list of all names.
  if (*cursor == 0 ? keys_.HasNames(origin) : !commands::RangeScan::NamesSlot(*cursor))
    return std::nullopt;
  return Answer({call,
                 *options,
                 {origin, *cursor, options->count, std::string(options->pattern),
                  base::ToLower(options->type)},
                 ScansForFamily(command, call.args)});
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
