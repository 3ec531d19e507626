#include "server/commands/http_keys.h"

#include <xxhash.h>

#include <algorithm>
#include <optional>

#include "base/text.h"
#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/cache/leases.h"
#include "server/commands/cache/tags.h"
#include "server/http/protocol/key_request.h"

namespace server::commands {
namespace {

constexpr int64_t kConditionFailed = -1;
constexpr int64_t kNotChanged = -2;
constexpr int64_t kLeaseOvertaken = -3;
constexpr int64_t kTtlMsMax = int64_t{1} << 53;  // Huge, but safe to add to the current time.

// Returns nullopt if the item is missing or not a string.
std::optional<std::string> TagOf(const storage::Item* item) {
  if (item == nullptr || item->type() != storage::Type::kString) return std::nullopt;
  return EntityTag(item->string());
}

bool Lists(std::string_view tags, const std::optional<std::string>& tag) {
  if (!tag) return false;
  while (!tags.empty()) {
    if (base::TakePart(tags, ',') == *tag) return true;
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
  call.set_reads(false);  // It is neither a hit nor a miss.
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

void DropNote(Call& call, const storage::HashedKey& note) {
  if (call.Find(note) == nullptr) return;
  DeleteKey(call, note);
}

struct Shown {
  bool changed = true;  // False: If-None-Match names the value.
  bool with_tags = true;
};

// Writes the reply of http.get for a string.
void ReplyValue(Call& call, const storage::Item& item, const Shown& shown) {
  const std::string_view value = item.string();
  const std::string tag = EntityTag(value);
  call.reply.Array(shown.with_tags ? 7 : 6);
  call.reply.Integer(shown.changed ? 1 : kNotChanged);
  call.reply.Bulk(tag);
  call.reply.Bulk(TypeFor(call, tag));
  const bool has_ttl = item.expires() && !item.hidden();
  call.reply.Integer(has_ttl ? std::max<int64_t>(item.expire_at_ms() - call.now_ms, 0) : -1);
  call.reply.Integer(static_cast<int64_t>(value.size()));
  const bool with_value = shown.changed && WantsValue(call.args[3], value.size());
  with_value ? call.reply.Bulk(value) : call.reply.Null();
  if (!shown.with_tags) return;
  const storage::Tags tags = item.note().tags;
  call.reply.Array(tags.size());
  tags.ForEach([&call](std::string_view each) { call.reply.Bulk(each); });
}

// Returns nullopt after an error reply.
std::optional<LeaseOptions> HttpLeaseOptions(Call& call) {
  const auto lease_ms = ParseMilliseconds(call.reply, "lease", call.args[5], 1, kLeaseMsMax);
  if (!lease_ms) return std::nullopt;
  const auto wait_ms = ParseMilliseconds(call.reply, "wait", call.args[6], 0, kLeaseMsMax);
  if (!wait_ms) return std::nullopt;
  const auto early_ms = ParseMilliseconds(call.reply, "early", call.args[7], 0);
  if (!early_ms) return std::nullopt;
  return LeaseOptions{.lease_ms = *lease_ms,
                      .wait_ms = *wait_ms,
                      .early_ms = *early_ms,
                      .takes_stale = call.args[8] == "1"};
}

// Whether http.lease would offer this value, but leave it out because of its size.
bool IsTooLargeAtOnce(const Call& call, const storage::Item* item, bool takes_stale) {
  if (item == nullptr || item->type() != storage::Type::kString) return false;
  if (item->hidden() && !(takes_stale && item->stale_until_ms() > call.now_ms)) return false;
  return call.args[3] != "0" && !WantsValue(call.args[3], item->string().size()) &&
         !Conditions{{}, call.args[4]}.none_match_fails(item);
}

// The common part of http.put and http.store.
void PutWithType(Call& call, StoreOptions options) {
  const std::optional<int64_t> ttl_ms = ParseInteger(call.args[5]);
  if (!ttl_ms || *ttl_ms < 0 || *ttl_ms > kTtlMsMax) return call.reply.Error(kNotAnInteger);
  if (*ttl_ms == 0 && options.stale_ms != 0) return call.reply.Error(kSyntaxError);
  const auto answer = [&call](int64_t status, std::string_view tag) {
    call.reply.Array(2);
    call.reply.Integer(status);
    call.reply.Bulk(tag);
  };
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Conditions conditions{call.args[6], call.args[7]};
  const storage::Item* old = call.FindEvenHidden(key);  // Find would end the lease.
  if (old != nullptr && old->hidden()) old = nullptr;
  if (conditions.match_fails(old) || conditions.none_match_fails(old)) {
    return answer(kConditionFailed, TagOf(old).value_or(""));
  }
  const bool created = old == nullptr;
  if (*ttl_ms != 0) options.deadline_ms = call.now_ms + *ttl_ms;
  if (!StoreValue(call, key, call.args[3], options)) return answer(kLeaseOvertaken, "");
  const std::string tag = EntityTag(call.args[3]);
  answer(created ? 1 : 0, tag);
  if (!HasNote(call)) return;
  const storage::HashedKey note = call.Hash(call.args[2]);
  if (call.args[4].empty()) return DropNote(call, note);
  // A stale value needs its type too.
  StoreValue(call, note, tag + " " + std::string(call.args[4]),
             {.deadline_ms = options.deadline_ms + options.stale_ms});
}

}  // namespace

std::string EntityTag(std::string_view value) {
  constexpr char kDigits[] = "0123456789abcdef";
  const XXH128_hash_t hash = XXH3_128bits(value.data(), value.size());
  std::string tag;
  tag.reserve(2 * sizeof hash);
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
  ReplyValue(
      call, *found.item,
      {.changed = !conditions.none_match_fails(found.item), .with_tags = call.args.size() > 6});
}

void HttpLease(Call& call) {
  const std::optional<LeaseOptions> options = HttpLeaseOptions(call);
  if (!options) return;
  const storage::HashedKey key = call.Hash(call.args[1]);
  const storage::Item* stored = call.FindEvenHidden(key);
  const std::optional<LeasedValue> found = IsTooLargeAtOnce(call, stored, options->takes_stale)
                                               ? LeasedValue{.item = stored}
                                               : AcquireLease(call, key, *options);
  if (!found) return;
  if (found->item == nullptr && found->token.empty()) return call.reply.Null();
  call.reply.Array(3);
  call.reply.Bulk(found->state_name());
  found->token.empty() ? call.reply.Null() : call.reply.Bulk(found->token);
  if (found->item == nullptr) {
    call.reply.Array(1);
    return call.reply.Integer(0);
  }
  ReplyValue(call, *found->item,
             {.changed = !Conditions{{}, call.args[4]}.none_match_fails(found->item)});
}

void HttpPut(Call& call) { PutWithType(call, {}); }

void HttpStore(Call& call) {
  const std::optional<int64_t> stale_ms = ParseMilliseconds(call.reply, "stale", call.args[9], 0);
  if (!stale_ms) return;
  std::string tags;
  const std::string_view why = AddTags(call.args.subspan(10), tags);
  if (!why.empty()) return call.reply.Error(why);
  StoreOptions options{.stale_ms = *stale_ms, .tags = storage::Tags(tags)};
  if (!call.args[8].empty()) options.token = call.args[8];
  PutWithType(call, options);
}

void InvalidateContentType(Call& call, std::string_view key) {
  const std::string name = http::NoteOf(key);
  if (name.empty()) return;
  const storage::HashedKey note = call.Hash(name);
  storage::Item* item = call.Find(note);
  if (item == nullptr) return;
  const storage::ItemHead* stale = call.db().Find(call.Hash(key));
  if (stale == nullptr) return DropNote(call, note);
  const int64_t until_ms = stale->stale_until_ms();
  if (item->expires() && item->expire_at_ms() <= until_ms) return;
  call.db().SetExpiry(item, note, until_ms);
  call.LogEffect({"pexpireat", name, Decimal(until_ms).view()});
  call.Notify(KeyEvent::kGeneric, "expire", name);
}

void HttpDelete(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Conditions conditions{call.args[3], call.args[4]};
  const storage::Item* old = call.Find(key);
  const bool refused = conditions.match_fails(old) || conditions.none_match_fails(old);
  if (old != nullptr && refused) return call.reply.Integer(kConditionFailed);
  if (HasNote(call)) DropNote(call, call.Hash(call.args[2]));
  if (call.Find(key) == nullptr) return call.reply.Integer(0);
  DeleteKey(call, key);
  call.reply.Integer(1);
}

}  // namespace server::commands
