#include "server/commands/cache/leases.h"

#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/notes.h"
#include "server/call/numbers.h"
#include "server/commands/cache/cache.h"
#include "server/commands/cache/tags.h"
#include "server/commands/expire_time.h"
#include "storage/keyspace/note_index.h"

namespace server::commands {
namespace {

using ValueState = LeasedValue::State;

std::string TokenText(uint64_t token) {
  std::string text;
  for (int digit = 0; digit < 16; ++digit, token <<= 4) text += "0123456789abcdef"[token >> 60];
  return text;
}

bool HoldsLease(const Call& call, const storage::Item* item, std::string_view token) {
  return item != nullptr && item->is_leased(call.now_ms) &&
         TokenText(item->note().lease.token) == token;
}

ValueState StateOf(const Call& call, const storage::Item* item) {
  if (item == nullptr) return ValueState::kMiss;
  if (!item->hidden()) return ValueState::kFresh;
  return item->stale_until_ms() > call.now_ms ? ValueState::kStale : ValueState::kMiss;
}

// Returns false after an error reply.
bool HasRoomForKey(Call& call) {
  CommandRunner* const runner = call.runner();
  const std::string_view refusal = runner != nullptr ? runner->RefusalOf(*FindCommand("set")) : "";
  if (!refusal.empty()) call.reply.Error(refusal);
  return refusal.empty();
}

// `item` is null for a missing key. Returns the item, or null if nothing is left of it.
storage::Item* PutLease(Call& call, const storage::HashedKey& key, storage::Item* item,
                        const storage::KeyLease& lease) {
  const ValueState state = StateOf(call, item);
  storage::Note note = item != nullptr ? item->note() : storage::Note();
  note.lease = lease;
  if (state == ValueState::kFresh) return Annotate(call, item, key, note);
  if (state == ValueState::kMiss) note.stale_ms = 0;
  if (state == ValueState::kStale || lease.token != 0)
    return Hide(call, call.database(), key, note);
  call.db().Delete(key);
  call.LogEffect({"del", key.key});
  return nullptr;
}

// Returns nullopt after an error reply.
std::optional<LeaseOptions> ParseLeaseOptions(Call& call) {
  LeaseOptions options;
  for (size_t i = 2; i < call.args.size(); ++i) {
    const std::string_view name = call.args[i];
    const auto is = [&](std::string_view option) {
      return i + 1 < call.args.size() && EqualsIgnoreCase(name, option);
    };
    const auto take = [&](std::string_view what, int64_t& into, int64_t least, int64_t most) {
      const auto number = ParseMilliseconds(call.reply, what, call.args[++i], least, most);
      into = number.value_or(0);
      return number.has_value();
    };
    bool ok = true;
    if (EqualsIgnoreCase(name, "nostale")) {
      options.takes_stale = false;
    } else if (is("lease")) {
      ok = take("LEASE", options.lease_ms, 1, kLeaseMsMax);
    } else if (is("wait")) {
      ok = take("WAIT", options.wait_ms, 0, kLeaseMsMax);
    } else if (is("early")) {
      ok = take("EARLY", options.early_ms, 0, kCacheTimeMsMax);
    } else {
      call.reply.Error(kSyntaxError);
      ok = false;
    }
    if (!ok) return std::nullopt;
  }
  return options;
}

// Returns nullopt after an error reply. The result views `tags`.
std::optional<StoreOptions> ParseStoreOptions(Call& call, std::string& tags) {
  StoreOptions options;
  ExpireOption expire;
  for (size_t i = 3; i < call.args.size(); i += 2) {
    if (i + 1 == call.args.size()) return call.reply.Fail(kSyntaxError);
    const std::string_view name = call.args[i];
    if (EqualsIgnoreCase(name, "tags")) {
      const auto rest = call.args.subspan(i + 2);
      const int64_t count = ParseInteger(call.args[i + 1]).value_or(-1);
      if (count < 0 || count > std::ssize(rest))
        return call.reply.Fail("ERR TAGS needs the number of tags, and then that many tags");
      const std::string_view why = AddTags(rest.first(static_cast<size_t>(count)), tags);
      if (!why.empty()) return call.reply.Fail(why);
      i += static_cast<size_t>(count);
    } else if (EqualsIgnoreCase(name, "lease")) {
      options.token = call.args[i + 1];
    } else if (EqualsIgnoreCase(name, "stale")) {
      const auto stale_ms = ParseMilliseconds(call.reply, "STALE", call.args[i + 1], 0);
      if (!stale_ms) return std::nullopt;
      options.stale_ms = *stale_ms;
    } else if (!expire.Take(name, call.args[i + 1])) {
      return call.reply.Fail(kSyntaxError);
    }
  }
  options.tags = storage::Tags(tags);
  if (!expire.given()) {
    if (options.stale_ms != 0) return call.reply.Fail("ERR STALE needs an expiry, such as EX");
    return options;
  }
  const ExpireOption::Deadline deadline = expire.DeadlineMs(call.now_ms, "cache.set");
  if (!deadline.error.empty()) return call.reply.Fail(deadline.error);
  options.deadline_ms = deadline.at_ms;
  return options;
}

}  // namespace

std::optional<LeasedValue> AcquireLease(Call& call, const storage::HashedKey& key,
                                        const LeaseOptions& options) {
  call.set_reads(call.changed_key() == nullptr);
  storage::Item* item = call.FindEvenHidden(key);
  call.set_reads(false);
  if (item != nullptr && item->type() != storage::Type::kString) return call.reply.Fail(kWrongType);
  LeasedValue found{.state = StateOf(call, item)};
  const bool has_value = found.state == ValueState::kFresh ||
                         (found.state == ValueState::kStale && options.takes_stale);
  if (has_value && !MayReply(call, item->string().size())) return std::nullopt;
  const bool is_fresh = found.state == ValueState::kFresh;
  const bool is_due =
      !is_fresh || (item->expires() && item->expire_at_ms() - call.now_ms < options.early_ms);
  if (is_due && (item == nullptr || !item->is_leased(call.now_ms))) {
    if (item == nullptr && !HasRoomForKey(call)) return std::nullopt;
    const storage::KeyLease lease{call.Random() | 1, call.now_ms + options.lease_ms};
    item = PutLease(call, key, item, lease);
    found.token = TokenText(lease.token);
  }
  if (found.state == ValueState::kStale && !options.takes_stale) found.state = ValueState::kMiss;
  if (found.state != ValueState::kMiss) {
    found.item = item;
  } else if (found.token.empty() && options.wait_ms > 0 && call.may_block()) {
    call.Block({&key.key, 1}, options.wait_ms).polls = true;  // The lease may lapse.
    return std::nullopt;
  }
  return found;
}

bool RenewLease(Call& call, const storage::HashedKey& key, std::string_view token,
                int64_t lease_ms) {
  storage::Item* item = call.FindEvenHidden(key);
  if (!HoldsLease(call, item, token)) return false;
  const storage::KeyLease renewed{item->note().lease.token, call.now_ms + lease_ms};
  PutLease(call, key, item, lease_ms > 0 ? renewed : storage::KeyLease());
  return true;
}

bool StoreValue(Call& call, const storage::HashedKey& key, std::string_view value,
                const StoreOptions& options) {
  if (options.token) {
    storage::Item* old = call.FindEvenHidden(key);
    if (!HoldsLease(call, old, *options.token)) return false;
    if (call.db().notes().IsOvertaken(old->note().lease, options.tags)) {
      PutLease(call, key, old, {});  // A waiting client computes the value again.
      return false;
    }
  }
  const storage::ItemHead* hidden = call.db().Find(key);
  const std::optional<uint32_t> history =
      hidden != nullptr && hidden->hidden() ? std::optional(hidden->access()) : std::nullopt;
  (void)call.Find(key);  // Deletes a hidden item.
  storage::Item* item = call.db().PutStringUntil(key, value, options.deadline_ms);
  if (history) call.keyspace().access().Inherit(*item, *history);
  if (options.deadline_ms == storage::kNoExpiry) {
    call.LogEffect({"set", key.key, value});
  } else {
    call.LogEffect({"set", key.key, value, "pxat", Decimal(options.deadline_ms).view()});
  }
  if (options.stale_ms != 0 || !options.tags.empty())
    Annotate(call, item, key, {.stale_ms = options.stale_ms, .tags = options.tags});
  call.Notify(KeyEvent::kString, "set", key.key);
  if (options.deadline_ms != storage::kNoExpiry) call.Notify(KeyEvent::kGeneric, "expire", key.key);
  return true;
}

void CacheGet(Call& call) {
  const std::optional<LeaseOptions> options = ParseLeaseOptions(call);
  if (!options) return;
  const std::optional<LeasedValue> found = AcquireLease(call, call.Hash(call.args[1]), *options);
  if (!found) return;
  call.reply.Array(3);
  call.reply.Bulk(found->state_name());
  found->item != nullptr ? call.reply.Bulk(found->item->string()) : call.reply.Null();
  found->token.empty() ? call.reply.Null() : call.reply.Bulk(found->token);
}

void CacheSet(Call& call) {
  std::string tags;
  const std::optional<StoreOptions> options = ParseStoreOptions(call, tags);
  if (!options) return;
  StoreValue(call, call.Hash(call.args[1]), call.args[2], *options) ? call.reply.Ok()
                                                                    : call.reply.Null();
}

void CacheRenew(Call& call) {
  const auto lease_ms = ParseMilliseconds(call.reply, "The time", call.args[3], 0, kLeaseMsMax);
  if (!lease_ms) return;
  call.reply.Integer(RenewLease(call, call.Hash(call.args[1]), call.args[2], *lease_ms) ? 1 : 0);
}

}  // namespace server::commands
