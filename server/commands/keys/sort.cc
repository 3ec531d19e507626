// SORT and SORT_RO.
#include "server/commands/keys/sort.h"

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

#include "server/call/access.h"
#include "server/call/call.h"
#include "server/call/cold_values.h"
#include "server/call/command.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"
#include "server/commands/count_as.h"
#include "server/commands/hashes/hash_fields.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server::commands {
namespace {

struct SortQuery {
  bool descending = false;
  bool by_text = false;                // ALPHA
  std::optional<std::string_view> by;  // A key pattern. Without it, elements sort by value.
  bool keeps_order = false;            // The argument of BY has no '*'.
  int64_t offset = 0;
  int64_t count = -1;  // Less than 0: all.
  std::vector<std::string_view> get;
  std::optional<std::string_view> store;
};

// An element and its sort key.
struct Entry {
  std::string element;
  double number = 0;
  std::optional<std::string> text;  // ALPHA with BY: absent if there is no such key.
};

// Patterns name keys that may lie on other nodes, or be hidden from this user.
bool PatternsAreAllowed(Call& call, std::string_view option) {
  const auto deny = [&](std::string_view why) {
    call.reply.Error("ERR " + std::string(option) + " option of SORT denied " + std::string(why));
    return false;
  };
  if (call.scope() != KeyScope::kAll) return deny("in Cluster mode.");
  const acl::User* user = call.user();
  if (user != nullptr && !MayReadAllKeys(*user, *FindCommand(call.args[0]), call.args)) {
    return deny("due to insufficient ACL permissions.");
  }
  return true;
}

// Empty after an error reply.
std::optional<SortQuery> ParseQuery(Call& call, bool may_store) {
  SortQuery query;
  for (size_t i = 2; i < call.args.size(); ++i) {
    const std::string_view word = call.args[i];
    const size_t left = call.args.size() - i - 1;
    if (EqualsIgnoreCase(word, "asc")) {
      query.descending = false;
    } else if (EqualsIgnoreCase(word, "desc")) {
      query.descending = true;
    } else if (EqualsIgnoreCase(word, "alpha")) {
      query.by_text = true;
    } else if (left >= 2 && EqualsIgnoreCase(word, "limit")) {
      const std::optional<int64_t> offset = ParseInteger(call.args[++i]);
      const std::optional<int64_t> count = ParseInteger(call.args[++i]);
      if (!offset || !count) return call.reply.Fail(kNotAnInteger);
      query.offset = *offset;
      query.count = *count;
    } else if (may_store && left >= 1 && EqualsIgnoreCase(word, "store")) {
      query.store = call.args[++i];
    } else if (left >= 1 && EqualsIgnoreCase(word, "by")) {
      query.by = call.args[++i];
      if (query.by->find('*') == std::string_view::npos) {
        query.keeps_order = true;
      } else if (!PatternsAreAllowed(call, "BY")) {
        return std::nullopt;
      }
    } else if (left >= 1 && EqualsIgnoreCase(word, "get")) {
      query.get.push_back(call.args[++i]);
      if (!PatternsAreAllowed(call, "GET")) return std::nullopt;
    } else {
      return call.reply.Fail(kSyntaxError);
    }
  }
  return query;
}

struct Named {
  std::string key;
  std::string_view field;
};

std::optional<Named> NameOf(std::string_view pattern, std::string_view element) {
  const size_t star = pattern.find('*');
  if (star == std::string_view::npos) return std::nullopt;
  std::string_view suffix = pattern.substr(star + 1);
  Named named{std::string(pattern.substr(0, star)), {}};
  const size_t arrow = suffix.find("->");
  if (arrow != std::string_view::npos && arrow + 2 < suffix.size()) {
    named.field = suffix.substr(arrow + 2);
    suffix = suffix.substr(0, arrow);
  }
  named.key.append(element).append(suffix);
  return named;
}

// Resolves a pattern for an element: a key (`weight_*`), a hash field (`user_*->name`) or the
// element itself (`#`). The result is valid until the next key lookup. Integers are formatted into
// `buffer`.
std::optional<std::string_view> LookUp(Call& call, std::string_view pattern,
                                       std::string_view element, storage::IntegerBuffer& buffer) {
  if (pattern == "#") return element;
  const std::optional<Named> named = NameOf(pattern, element);
  if (!named) return std::nullopt;
  const auto& [key, field] = *named;
  storage::Item* item = call.Find(key);
  if (item == nullptr) return std::nullopt;
  if (!field.empty()) {
    if (item->type() != storage::Type::kHash) return std::nullopt;
    // Find leaves expired fields if memory is short. Followers must not sort by them either.
    const std::optional<int64_t> deadline_ms = item->hash().Deadline(field);
    if (deadline_ms && *deadline_ms <= call.now_ms && call.may_tidy() && !call.applying() &&
        LoggedBytes(key) + LoggedBytes(field) <= call.LogBytesLeft()) {
      DeleteFields(call, item, call.Hash(key), {&field, 1});
      return std::nullopt;
    }
    if (IsHiddenField(call, item->hash(), field)) return std::nullopt;
    return item->hash().Get(field, buffer);
  }
  return item->type() == storage::Type::kString ? std::optional(item->string()) : std::nullopt;
}

// More lenient than other numbers, as in Redis: leading spaces are allowed, and an empty string is
// 0.
std::optional<double> ParseWeight(std::string_view text) {
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const double number = std::strtod(terminated.c_str(), &end);
  if (*end != '\0' || errno == ERANGE || std::isnan(number)) return std::nullopt;
  return number;
}

struct Range {
  size_t first;
  size_t count;
};

// Clamps LIMIT to the available elements, as Redis does.
Range Limit(const SortQuery& query, size_t available) {
  const auto size = static_cast<int64_t>(available);
  const int64_t first = std::clamp<int64_t>(query.offset, 0, size);
  const int64_t count = query.count < 0 ? size - first : std::min(query.count, size - first);
  return {static_cast<size_t>(first), static_cast<size_t>(count)};
}

// Returns a non-empty range of elements in collection order. With keeps_order, DESC counts and
// reads from the end.
std::vector<Entry> Elements(storage::Item& item, const SortQuery& query, Range range,
                            CommandMemory& memory) {
  std::vector<Entry> entries;
  if (!memory.Allows({.used = range.count * sizeof(Entry)})) return entries;
  entries.reserve(range.count);
  const auto add = [&](std::string_view element) {
    if (!memory.AddTo(entries, element)) return false;
    entries.push_back({.element = std::string(element), .text = {}});
    return true;
  };
  const size_t last = range.first + range.count - 1;
  const bool backwards = query.keeps_order && query.descending;
  if (item.type() == storage::Type::kList) {
    const size_t end = item.list().size() - 1;
    item.list().ForRangeWhile(backwards ? end - last : range.first,
                              backwards ? end - range.first : last, backwards, add);
  } else if (item.type() == storage::Type::kSet) {
    item.set().ForEach(add);  // Sets are always sorted, so read all members.
  } else {
    item.sorted_set().ForRange(range.first, last, backwards,
                               [&](std::string_view member, double) { return add(member); });
  }
  return entries;
}

// Loads the cold values that the patterns name. Returns false if it has replied with an error.
bool LoadNamed(Call& call, std::span<const std::string_view> patterns,
               std::span<const Entry> entries) {
  storage::Keyspace& keyspace = call.keyspace();
  if (!keyspace.has_values_to_load()) return true;
  const storage::LoadBudget memory{call.memory(), base::MemoryUse::kWork};
  storage::Status status;
  for (const std::string_view pattern : patterns) {
    for (const Entry& entry : entries) {
      const std::optional<Named> named = NameOf(pattern, entry.element);
      storage::ItemHead* item = named ? call.db().Find(call.Hash(named->key)) : nullptr;
      if (item != nullptr && status && !keyspace.tier().Misses(*item))
        status = keyspace.tier().Load(call.database(), *item, memory, storage::Urgency::kScan);
    }
  }
  if (status && !keyspace.tier().has_missed()) return true;
  call.reply.Error(status ? kMissedValuesError : LoadError(status.error()));
  return false;
}

// Returns false if a numeric sort key is not a number.
bool Weigh(Call& call, const SortQuery& query, std::vector<Entry>& entries, CommandMemory& memory) {
  bool all_numbers = true;
  storage::IntegerBuffer digits;
  for (Entry& entry : entries) {
    if (!query.by && query.by_text) continue;
    const std::optional<std::string_view> weight =
        query.by ? LookUp(call, *query.by, entry.element, digits) : entry.element;
    if (!weight) continue;
    const size_t bytes = CopyBytes(*weight);
    if (!(query.by_text ? memory.Add(bytes) : memory.Allows({.used = bytes}))) break;
    if (query.by_text) {
      entry.text = *weight;
      continue;
    }
    const std::optional<double> number = ParseWeight(*weight);
    all_numbers = all_numbers && number;
    entry.number = number.value_or(0);
  }
  return all_numbers;
}

// Ties keep the collection's order, except in sets, whose order differs between replicas.
void OrderEntries(const SortQuery& query, bool is_set, std::vector<Entry>& entries) {
  const auto is_before = [&query, is_set](const Entry& a, const Entry& b) {
    if (query.by_text && !query.by) return a.element < b.element;
    if (query.by_text) return a.text != b.text ? a.text < b.text : is_set && a.element < b.element;
    return a.number != b.number ? a.number < b.number : a.element < b.element;
  };
  std::stable_sort(entries.begin(), entries.end(), [&](const Entry& a, const Entry& b) {
    return query.descending ? is_before(b, a) : is_before(a, b);
  });
}

void Reply(Call& call, const SortQuery& query, std::span<const Entry> entries) {
  call.reply.AllowOverflow();
  call.reply.Array(entries.size() * std::max<size_t>(query.get.size(), 1));
  storage::IntegerBuffer digits;
  for (const Entry& entry : entries) {
    if (call.reply.overflowed()) return;
    if (query.get.empty()) call.reply.Bulk(entry.element);
    for (const std::string_view pattern : query.get) {
      const std::optional<std::string_view> value = LookUp(call, pattern, entry.element, digits);
      value ? call.reply.Bulk(*value) : call.reply.Null();
    }
  }
}

void Store(Call& call, const SortQuery& query, std::span<const Entry> entries,
           CommandMemory& memory) {
  std::vector<std::string> values;
  size_t bytes = 0;
  const auto add = [&](std::string_view value) {
    if (memory.AddTo(values, value)) values.emplace_back(value);
    bytes += LoggedBytes(value);
  };
  storage::IntegerBuffer digits;
  for (const Entry& entry : entries) {
    if (query.get.empty()) add(entry.element);
    for (const std::string_view pattern : query.get) {
      add(LookUp(call, pattern, entry.element, digits).value_or(""));
    }
    if (!memory.Check()) return;
  }
  // Redis leaves the order of equal texts to its sorting algorithm, so replicas get the result.
  const bool logs_result = query.by_text && query.by && !query.keeps_order;
  const size_t logged = logs_result ? bytes : 0;
  if (!memory.Check({.used = logged, .stored = bytes, .logged = logged})) return;
  std::vector<std::string_view> effect;
  if (logs_result) {
    effect = {"rpush", *query.store};
    effect.insert(effect.end(), values.begin(), values.end());
    if (!EffectFitsLog(call, effect)) return call.reply.Error(kTooMuchAtOnce);
  }
  if (!values.empty()) CountAs(call, values.size());
  const ResultKind kind = {
      .type = storage::Type::kList, .event_class = KeyEvent::kList, .event = "sortstore"};
  const auto fill = [&](storage::Item& item) {
    for (const std::string& value : values) {
      item.list().PushBack(value, call.thresholds());
    }
  };
  StoreResult(call, *query.store, kind, values.size(), fill, effect);
}

void RunSort(Call& call, bool may_store) {
  std::optional<SortQuery> query = ParseQuery(call, may_store);
  if (!query) return;
  call.set_reads(true);
  storage::Item* item = call.Find(call.args[1]);
  const bool is_set = item != nullptr && item->type() == storage::Type::kSet;
  if (item != nullptr && !is_set && item->type() != storage::Type::kList &&
      item->type() != storage::Type::kSortedSet) {
    return call.reply.Error(kWrongType);
  }
  // A set's order is arbitrary, but replicas and scripts need a deterministic one.
  if (query->keeps_order && is_set) {
    query->keeps_order = false;
    query->by_text = true;
    query->by.reset();
  }

  const size_t size = item != nullptr ? item->value_size() : 0;
  const Range limit = Limit(*query, size);
  const Range read = query->keeps_order ? limit : Range{0, size};
  CommandMemory memory(call);
  std::vector<Entry> entries;
  if (read.count > 0) entries = Elements(*item, *query, read, memory);
  if (!memory.Check()) return;
  std::span<const Entry> wanted = entries;
  if (!query->keeps_order) {
    if (query->by && !LoadNamed(call, {&*query->by, 1}, entries)) return;
    if (!Weigh(call, *query, entries, memory)) {
      return call.reply.Error("ERR One or more scores can't be converted into double");
    }
    if (!memory.Check({.used = entries.size() * sizeof(Entry) / 2})) return;  // For merging.
    OrderEntries(*query, is_set, entries);
    wanted = wanted.subspan(limit.first, limit.count);
  }
  if (!LoadNamed(call, query->get, wanted)) return;
  query->store ? Store(call, *query, wanted, memory) : Reply(call, *query, wanted);
}

}  // namespace

void Sort(Call& call) { RunSort(call, /*may_store=*/true); }

void SortRo(Call& call) { RunSort(call, /*may_store=*/false); }

bool FindSortKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes) {
  indexes.push_back(1);
  // As in Redis, the last STORE wins, and the arguments of LIMIT, BY and GET are not options.
  std::optional<size_t> target;
  for (size_t i = 2; i < args.size(); ++i) {
    if (EqualsIgnoreCase(args[i], "limit")) {
      i += 2;
    } else if (EqualsIgnoreCase(args[i], "get") || EqualsIgnoreCase(args[i], "by")) {
      i += 1;
    } else if (EqualsIgnoreCase(args[i], "store") && i + 1 < args.size()) {
      target = ++i;
    }
  }
  if (target) indexes.push_back(*target);
  return true;
}

}  // namespace server::commands
