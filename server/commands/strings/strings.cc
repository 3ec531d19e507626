// GET, SET and their relatives. Numbers are in string_numbers.cc, parts of strings in
// string_ranges.cc.
#include "server/commands/strings/strings.h"

#include <algorithm>
#include <array>
#include <span>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/count_as.h"
#include "server/commands/expire_time.h"
#include "server/commands/strings/string_conditions.h"

namespace server::commands {
namespace {

// Hashes the keys that fit into `hashed`, and loads them side by side into the CPU's cache.
void Prefetch(Call& call, std::span<const std::string_view> keys,
              std::span<storage::HashedKey> hashed) {
  hashed = hashed.first(std::min(keys.size(), hashed.size()));
  for (size_t i = 0; i < hashed.size(); ++i) {
    hashed[i] = call.Hash(keys[i]);
    call.db().Prefetch(hashed[i].hash);
  }
  for (const storage::HashedKey& key : hashed) call.db().PrefetchItem(key.hash, /*lines=*/3);
}

struct SetOptions {
  bool nx = false;
  bool xx = false;
  bool get = false;
  bool keep_ttl = false;
  ValueCondition condition;
  ExpireOption expire;
};

// Returns nullopt for conflicting or unknown options, which Redis reports as a syntax error.
std::optional<SetOptions> ParseSetOptions(std::span<const std::string_view> options) {
  SetOptions parsed;
  for (size_t i = 0; i < options.size(); ++i) {
    const std::string_view option = options[i];
    const bool has_next = i + 1 < options.size();
    if (EqualsIgnoreCase(option, "nx") && !parsed.xx && !parsed.condition.given()) {
      parsed.nx = true;
    } else if (EqualsIgnoreCase(option, "xx") && !parsed.nx && !parsed.condition.given()) {
      parsed.xx = true;
    } else if (EqualsIgnoreCase(option, "get")) {
      parsed.get = true;
    } else if (EqualsIgnoreCase(option, "keepttl") && !parsed.expire.given()) {
      parsed.keep_ttl = true;
    } else if (has_next && !parsed.nx && !parsed.xx &&
               parsed.condition.Take(option, options[i + 1])) {
      ++i;
    } else if (has_next && !parsed.keep_ttl && parsed.expire.Take(option, options[i + 1])) {
      ++i;
    } else {
      return std::nullopt;
    }
  }
  return parsed;
}

using KeyLookup = storage::Database::Lookup;

// Looks up a key that is overwritten without being read. A key past its deadline is expired first,
// so that subscribers get the notification.
KeyLookup LookUpToOverwrite(Call& call, const storage::HashedKey& key) {
  const KeyLookup old = call.db().LookUp(key);
  if (old.item == nullptr || !call.IsExpired(*old.item)) return old;
  (void)call.Find(key);
  return call.db().LookUp(key);
}

// Reuses the result of Call::Find. Only on the leader does null prove that the key is absent: other
// replicas hide an expired key without deleting it.
KeyLookup ReuseLookup(Call& call, const storage::HashedKey& key, storage::Item* found) {
  if (found != nullptr || call.may_tidy() || call.applying()) return {.item = found};
  return call.db().LookUp(key);
}

// Stores a value that expires at `deadline_ms`, and logs the absolute deadline.
void StoreUntil(Call& call, const KeyLookup& old, const storage::HashedKey& key,
                std::string_view value, int64_t deadline_ms) {
  call.db().PutStringAt(old, key, value, deadline_ms);
  call.LogEffect({"set", key.key, value, "pxat", Decimal(deadline_ms).view()});
}

// The same with the notifications of SET.
void PutUntil(Call& call, const KeyLookup& old, const storage::HashedKey& key,
              std::string_view value, int64_t deadline_ms) {
  StoreUntil(call, old, key, value, deadline_ms);
  call.Notify(KeyEvent::kString, "set", key.key);
  call.Notify(KeyEvent::kGeneric, "expire", key.key);
}

// Stores a value without a new deadline, and logs an unconditional SET.
void PutPlain(Call& call, const KeyLookup& old, const storage::HashedKey& key,
              std::string_view value, bool keep_ttl) {
  keep_ttl ? call.db().PutString(key, value, /*keep_expiry=*/true)
           : call.db().PutStringAt(old, key, value, storage::kNoExpiry);
  keep_ttl ? call.LogEffect({"set", key.key, value, "keepttl"})
           : call.LogEffect({"set", key.key, value});
  call.Notify(KeyEvent::kString, "set", key.key);
}

void SetWithOptions(Call& call, const storage::HashedKey& key) {
  const std::string_view value = call.args[2];
  const std::optional<SetOptions> options = ParseSetOptions(call.args.subspan(3));
  if (!options) return call.reply.Error(kSyntaxError);

  int64_t deadline_ms = storage::kNoExpiry;
  if (options->expire.given()) {
    const ExpireOption::Deadline deadline = options->expire.DeadlineMs(call.now_ms, "set");
    if (!deadline.error.empty()) return call.reply.Error(deadline.error);
    deadline_ms = deadline.at_ms;
  }

  storage::Item* old = nullptr;
  KeyLookup lookup;
  if (options->get || options->condition.given()) {
    // As in Redis, a condition counts a hit, but no miss.
    const storage::ItemHead* present = call.db().Find(key);
    call.set_reads(options->get || (present != nullptr && !call.IsExpired(*present)));
    const Call::FoundString found = call.FindString(key);
    if (!found.ok) return;
    const std::string_view invalid = options->condition.WhyInvalid();
    if (found.item != nullptr && !invalid.empty()) return call.reply.Error(invalid);
    if (options->get && !MayReply(call, found.value.size())) return;
    if (options->get) found.item == nullptr ? call.reply.Null() : call.reply.Bulk(found.value);
    old = found.item;
    lookup = ReuseLookup(call, key, old);
  } else if (options->nx || options->xx || options->keep_ttl) {
    old = call.Find(key);
    lookup = ReuseLookup(call, key, old);
  } else {
    lookup = LookUpToOverwrite(call, key);
  }
  const bool held =
      !options->condition.given() ||
      options->condition.Holds(old != nullptr ? std::optional(old->string()) : std::nullopt);
  if ((options->nx && old != nullptr) || (options->xx && old == nullptr) || !held) {
    if (!options->get) call.reply.Null();
    return;
  }

  if (deadline_ms != storage::kNoExpiry && deadline_ms <= call.now_ms && !call.applying()) {
    if (lookup.item != nullptr) ExpireKeyAt(call, lookup.item, key, deadline_ms);
  } else if (deadline_ms != storage::kNoExpiry) {
    PutUntil(call, lookup, key, value, deadline_ms);
  } else {
    PutPlain(call, lookup, key, value, options->keep_ttl);
  }
  if (!options->get) call.reply.Ok();
}

// `pairs` holds key, value, key, value ...
void PutAll(Call& call, std::span<const std::string_view> pairs) {
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const storage::HashedKey key = call.Hash(pairs[i]);
    call.db().PutStringAt(LookUpToOverwrite(call, key), key, pairs[i + 1], storage::kNoExpiry);
    call.Notify(KeyEvent::kString, "set", pairs[i]);
  }
  call.LogAsIs();
  CountAs(call, pairs.size() / 2);
}

// Logs one SET per key, because older replicas do not know MSETEX.
void PutAllWithOptions(Call& call, std::span<const std::string_view> pairs,
                       const SetOptions& options, int64_t deadline_ms) {
  constexpr size_t kOtherBytes = 3 * LoggedBytes("keepttl");
  size_t bytes = 0;
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const bool exists = call.Find(pairs[i]) != nullptr;
    if (exists ? options.nx : options.xx) return call.reply.Integer(0);
    bytes += LoggedBytes(pairs[i]) + LoggedBytes(pairs[i + 1]) + kOtherBytes;
  }
  if (bytes > call.LogBytesLeft()) return call.reply.Error(kTooMuchAtOnce);
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const storage::HashedKey key = call.Hash(pairs[i]);
    const KeyLookup old = call.db().LookUp(key);
    if (options.expire.given()) {
      StoreUntil(call, old, key, pairs[i + 1], deadline_ms);
      call.Notify(KeyEvent::kGeneric, "expire", key.key);  // In Redis's order, unlike that of SET.
      call.Notify(KeyEvent::kString, "set", key.key);
    } else {
      PutPlain(call, old, key, pairs[i + 1], options.keep_ttl);
    }
  }
  call.reply.Integer(1);
}

void SetExpiring(Call& call, ExpireOption::Unit unit, std::string_view command) {
  const ExpireOption expire(unit, call.args[2]);
  const ExpireOption::Deadline deadline = expire.DeadlineMs(call.now_ms, command);
  if (!deadline.error.empty()) return call.reply.Error(deadline.error);
  const storage::HashedKey key = call.Hash(call.args[1]);
  PutUntil(call, LookUpToOverwrite(call, key), key, call.args[3], deadline.at_ms);
  call.reply.Ok();
}

size_t ReplyBytesOfStrings(Call& call, std::span<const std::string_view> keys) {
  constexpr size_t kFramingBytes = 8;
  size_t bytes = keys.size() * kFramingBytes;
  for (const std::string_view key : keys) {
    const storage::ItemHead* item = call.db().Find(call.Hash(key));
    if (item != nullptr && item->type() == storage::Type::kString && !call.IsExpired(*item))
      bytes += item->value_size();
  }
  return bytes;
}

}  // namespace

void Set(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  if (call.args.size() > 3) return SetWithOptions(call, key);
  call.db().PutStringAt(LookUpToOverwrite(call, key), key, call.args[2], storage::kNoExpiry);
  call.LogAsIs();
  call.Notify(KeyEvent::kString, "set", key.key);
  call.reply.Ok();
}

void Get(Call& call) {
  const storage::Item* const item = call.Find(call.args[1]);
  if (item == nullptr) return call.reply.Null();
  if (item->type() != storage::Type::kString) return call.reply.Error(kWrongType);
  if (item->is_compressed()) return call.reply.Bulk(item->compressed().Expanded());
  call.reply.StoredBulk(item->string());
}

void GetSet(Call& call) {
  call.set_reads(true);
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Call::FoundString found = call.FindString(key);
  if (!found.ok || !MayReply(call, found.value.size())) return;
  found.item == nullptr ? call.reply.Null() : call.reply.Bulk(found.value);
  call.db().PutStringAt(ReuseLookup(call, key, found.item), key, call.args[2], storage::kNoExpiry);
  call.LogEffect({"set", key.key, call.args[2]});  // Replicas need not read the old value.
  call.Notify(KeyEvent::kString, "set", key.key);
}

void GetDel(Call& call) {
  call.set_reads(true);
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Call::FoundString found = call.FindString(key);
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Null();
  if (!MayReply(call, found.value.size())) return;
  call.reply.Bulk(found.value);
  DeleteKey(call, key);
}

void GetEx(Call& call) {
  bool persist = false;
  ExpireOption expire;
  for (size_t i = 2; i < call.args.size(); ++i) {
    const bool has_next = i + 1 < call.args.size();
    if (EqualsIgnoreCase(call.args[i], "persist") && !expire.given()) {
      persist = true;
    } else if (has_next && !persist && expire.Take(call.args[i], call.args[i + 1])) {
      ++i;
    } else {
      return call.reply.Error(kSyntaxError);
    }
  }

  call.set_reads(true);
  const storage::HashedKey key = call.Hash(call.args[1]);
  storage::Item* const item = call.FindEvenHidden(key);  // A miss does not end a lease.
  if (item == nullptr || item->hidden()) return call.reply.Null();
  if (item->type() != storage::Type::kString) return call.reply.Error(kWrongType);

  ExpireOption::Deadline deadline;
  if (expire.given()) {
    deadline = expire.DeadlineMs(call.now_ms, "getex");
    if (!deadline.error.empty()) return call.reply.Error(deadline.error);
  }
  if (!MayReply(call, item->string().size())) return;
  call.reply.Bulk(item->string());

  if (expire.given()) {
    ExpireKeyAt(call, item, key, deadline.at_ms);
  } else if (persist && item->expire_at_ms() != storage::kNoExpiry) {
    call.db().SetExpiry(item, key, storage::kNoExpiry);
    call.LogEffect({"persist", key.key});
    call.Notify(KeyEvent::kGeneric, "persist", key.key);
  }
}

void SetNx(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  if (call.Find(key) != nullptr) return call.reply.Integer(0);
  call.db().PutStringAt(ReuseLookup(call, key, nullptr), key, call.args[2], storage::kNoExpiry);
  call.LogAsIs();
  call.Notify(KeyEvent::kString, "set", key.key);
  call.reply.Integer(1);
}

void SetEx(Call& call) { SetExpiring(call, ExpireOption::Unit::kSeconds, "setex"); }

void PSetEx(Call& call) { SetExpiring(call, ExpireOption::Unit::kMilliseconds, "psetex"); }

void MSet(Call& call) {
  if (call.args.size() % 2 == 0) {
    return call.reply.Error("ERR wrong number of arguments for 'mset' command");
  }
  PutAll(call, call.args.subspan(1));
  call.reply.Ok();
}

void MSetNx(Call& call) {
  if (call.args.size() % 2 == 0) {
    return call.reply.Error("ERR wrong number of arguments for 'msetnx' command");
  }
  for (size_t i = 1; i < call.args.size(); i += 2) {
    if (call.Find(call.args[i]) != nullptr) return call.reply.Integer(0);
  }
  PutAll(call, call.args.subspan(1));
  call.reply.Integer(1);
}

void MSetEx(Call& call) {
  const std::optional<int64_t> count = ParseInteger(call.args[1]);
  if (!count || *count < 1 || !FitsInt32(*count))
    return call.reply.Error("ERR invalid numkeys value");
  const std::span<const std::string_view> rest = call.args.subspan(2);
  const size_t words = 2 * static_cast<size_t>(*count);
  if (words > rest.size()) return call.reply.Error("ERR wrong number of key-value pairs");
  const std::optional<SetOptions> options = ParseSetOptions(rest.subspan(words));
  if (!options || options->get || options->condition.given()) return call.reply.Error(kSyntaxError);
  ExpireOption::Deadline deadline;
  if (options->expire.given()) deadline = options->expire.DeadlineMs(call.now_ms, "msetex");
  if (!deadline.error.empty()) return call.reply.Error(deadline.error);
  PutAllWithOptions(call, rest.first(words), *options, deadline.at_ms);
}

bool FindMSetExKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes) {
  const std::optional<int64_t> count = ParseInteger(args[1]);
  if (!count || *count < 1 || static_cast<size_t>(*count) > (args.size() - 2) / 2) return false;
  for (size_t i = 1; i <= static_cast<size_t>(*count); ++i) indexes.push_back(2 * i);
  return true;
}

void MGet(Call& call) {
  const size_t begin = call.reply.out().size();
  bool has_asked = false;
  constexpr size_t kPrefetchedKeysMax = 16;
  std::array<storage::HashedKey, kPrefetchedKeysMax> keys;
  call.reply.Array(call.args.size() - 1);
  for (size_t i = 1; i < call.args.size(); ++i) {
    const size_t at = (i - 1) % keys.size();
    if (at == 0) Prefetch(call, call.args.subspan(i), keys);
    // A reply that grows in steps is moved several times, and refused late.
    if (!has_asked && call.reply.out().size() > begin + base::kUnreservedBytes) {
      has_asked = true;
      if (!call.reply.Expect(ReplyBytesOfStrings(call, call.args.subspan(i)))) return;
    }
    storage::Item* item = call.Find(keys[at]);
    // A key of another type reads as absent here, rather than fail the whole command.
    if (item == nullptr || item->type() != storage::Type::kString) {
      call.reply.Null();
    } else {
      call.reply.Bulk(item->is_compressed() ? item->compressed().Expanded() : item->string());
    }
  }
}

}  // namespace server::commands
