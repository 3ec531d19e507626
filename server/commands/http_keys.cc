#include "server/commands/http_keys.h"

#include <xxhash.h>

#include <algorithm>
#include <cassert>
#include <optional>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"

namespace server::commands {
namespace {

constexpr int64_t kConditionFailed = -1;
constexpr int64_t kNotChanged = -2;
constexpr int64_t kTtlMsMax = int64_t{1} << 53;  // Huge, but safe to add to the current time.

// Returns nullopt if the item is missing or not a string.
std::optional<std::string> TagOf(const storage::Item* item) {
  if (item == nullptr || item->type() != storage::Type::kString) return std::nullopt;
  return EntityTag(item->string());
}

bool Lists(std::string_view tags, const std::optional<std::string>& tag) {
  if (!tag) return false;
  while (!tags.empty()) {
    const size_t end = std::min(tags.find(','), tags.size());
    if (tags.substr(0, end) == *tag) return true;
    tags.remove_prefix(std::min(end + 1, tags.size()));
  }
  return false;
}

struct Conditions {
  std::string_view match;
  std::string_view none_match;

  // RFC 9110 §13.2.2, steps 1 and 3.
  bool match_fails(const storage::Item* item) const {
    if (match.empty()) return false;
    return match == "*" ? item == nullptr : !Lists(match, TagOf(item));
  }
  bool none_match_fails(const storage::Item* item) const {
    if (none_match.empty()) return false;
    return none_match == "*" ? item != nullptr : Lists(none_match, TagOf(item));
  }
};

bool HasNote(const Call& call) { return call.args[1] != call.args[2]; }

// Returns the stored content type if it belongs to the value with this tag.
std::string_view TypeFor(Call& call, const std::string& tag) {
  if (!HasNote(call)) return {};
  const storage::Item* note = call.Find(call.args[2]);
  if (note == nullptr || note->type() != storage::Type::kString) return {};
  const std::string_view text = note->string();
  const bool fits = text.size() > tag.size() && text.starts_with(tag) && text[tag.size()] == ' ';
  return fits ? text.substr(tag.size() + 1) : std::string_view();
}

bool WantsValue(std::string_view with_value, size_t size) {
  const std::optional<int64_t> number = ParseInteger(with_value);
  if (!number || *number <= 0) return false;
  return *number == 1 || size <= static_cast<uint64_t>(*number);
}

void Put(Call& call, const storage::HashedKey& key, std::string_view value, int64_t deadline_ms) {
  if (deadline_ms == storage::kNoExpiry) {
    call.db().PutString(key, value);
    call.LogEffect({"set", key.key, value});
  } else {
    call.db().PutStringUntil(key, value, deadline_ms);
    call.LogEffect({"set", key.key, value, "pxat", Decimal(deadline_ms).view()});
  }
  call.Notify(KeyEvent::kString, "set", key.key);
  if (deadline_ms != storage::kNoExpiry) call.Notify(KeyEvent::kGeneric, "expire", key.key);
}

void DropNote(Call& call) {
  if (!HasNote(call)) return;
  const storage::HashedKey note = call.Hash(call.args[2]);
  if (call.Find(note) == nullptr) return;
  call.db().Delete(note);
  call.LogEffect({"del", note.key});
  call.Notify(KeyEvent::kGeneric, "del", note.key);
}

}  // namespace

std::string EntityTag(std::string_view value) {
  constexpr char kDigits[] = "0123456789abcdef";
  const XXH128_hash_t hash = XXH3_128bits(value.data(), value.size());
  std::string tag;
  for (uint64_t half : {hash.high64, hash.low64}) {
    for (int digit = 0; digit < 16; ++digit, half <<= 4) tag += kDigits[half >> 60];
  }
  return tag;
}

void HttpGet(Call& call) {
  const Call::FoundString found = call.FindString(call.Hash(call.args[1]));
  if (!found.ok) return;
  const Conditions conditions{call.args[4], call.args[5]};
  if (found.item == nullptr || conditions.match_fails(found.item)) {
    call.reply.Array(1);
    // RFC 9110 §13.2.1: preconditions are ignored if the request would fail without them.
    return call.reply.Integer(found.item == nullptr ? 0 : kConditionFailed);
  }
  const bool changed = !conditions.none_match_fails(found.item);
  const std::string tag = EntityTag(found.value);
  const int64_t deadline_ms = found.item->expire_at_ms();
  call.reply.Array(6);
  call.reply.Integer(changed ? 1 : kNotChanged);
  call.reply.Bulk(tag);
  call.reply.Bulk(TypeFor(call, tag));
  call.reply.Integer(
      deadline_ms == storage::kNoExpiry ? -1 : std::max<int64_t>(deadline_ms - call.now_ms, 0));
  call.reply.Integer(static_cast<int64_t>(found.value.size()));
  const bool with_value = changed && WantsValue(call.args[3], found.value.size());
  with_value ? call.reply.Bulk(found.value) : call.reply.Null();
}

void HttpPut(Call& call) {
  const std::optional<int64_t> ttl_ms = ParseInteger(call.args[5]);
  if (!ttl_ms || *ttl_ms < 0 || *ttl_ms > kTtlMsMax) return call.reply.Error(kNotAnInteger);
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Conditions conditions{call.args[6], call.args[7]};
  const storage::Item* old = call.Find(key);
  const bool created = old == nullptr;
  const std::string_view value = call.args[3];
  const bool refused = conditions.match_fails(old) || conditions.none_match_fails(old);
  const std::string tag = refused ? TagOf(old).value_or("") : EntityTag(value);
  call.reply.Array(2);
  call.reply.Integer(refused ? kConditionFailed : created ? 1 : 0);
  call.reply.Bulk(tag);
  if (refused) return;
  const int64_t deadline_ms = *ttl_ms == 0 ? storage::kNoExpiry : call.now_ms + *ttl_ms;
  Put(call, key, value, deadline_ms);
  const std::string_view type = call.args[4];
  if (type.empty() || !HasNote(call)) return DropNote(call);
  Put(call, call.Hash(call.args[2]), tag + " " + std::string(type), deadline_ms);
}

void HttpDelete(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Conditions conditions{call.args[3], call.args[4]};
  const storage::Item* old = call.Find(key);
  const bool refused = conditions.match_fails(old) || conditions.none_match_fails(old);
  if (old != nullptr && refused) return call.reply.Integer(kConditionFailed);
  DropNote(call);
  if (call.Find(key) == nullptr) return call.reply.Integer(0);
  call.db().Delete(key);
  call.LogEffect({"del", key.key});
  call.Notify(KeyEvent::kGeneric, "del", key.key);
  call.reply.Integer(1);
}

}  // namespace server::commands
