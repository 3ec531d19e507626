// INCREX: an increment with bounds and an expiry, as rate limiters need it.
#include <algorithm>
#include <cmath>
#include <expected>
#include <limits>
#include <optional>
#include <string>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/expire_time.h"
#include "server/commands/strings/strings.h"

namespace server::commands {
namespace {

struct IncrementOptions {
  std::optional<int64_t> by_integer;
  std::optional<long double> by_float;
  std::optional<std::string_view> lower;
  std::optional<std::string_view> upper;
  bool saturate = false;  // A sum out of bounds becomes the bound. Otherwise nothing changes.
  bool persist = false;
  bool keeps_deadline = false;  // ENX: `expire` applies only to a key without a deadline.
  ExpireOption expire;
};

std::expected<IncrementOptions, std::string_view> ParseIncrementOptions(
    std::span<const std::string_view> words) {
  const auto fail = [](std::string_view error) { return std::unexpected(error); };
  IncrementOptions options;
  for (size_t i = 0; i < words.size(); ++i) {
    const auto is = [&](std::string_view name) { return EqualsIgnoreCase(words[i], name); };
    const bool has_next = i + 1 < words.size();
    const bool takes_increment = has_next && !options.by_integer && !options.by_float;
    const bool takes_expiry = !options.persist && !options.expire.given();
    if (takes_increment && is("byint")) {
      options.by_integer = ParseInteger(words[++i]);
      if (!options.by_integer) return fail("ERR Increment is not an integer or out of range");
    } else if (takes_increment && is("byfloat")) {
      options.by_float = ParseLongDouble(words[++i]);
      if (!options.by_float) return fail("ERR Increment is not a valid float");
      if (std::isinf(*options.by_float)) return fail("ERR BYFLOAT increment cannot be Infinity");
    } else if (has_next && !options.lower && is("lbound")) {
      options.lower = words[++i];
    } else if (has_next && !options.upper && is("ubound")) {
      options.upper = words[++i];
    } else if (!options.saturate && is("saturate")) {
      options.saturate = true;
    } else if (!options.keeps_deadline && !options.persist && is("enx")) {
      options.keeps_deadline = true;
    } else if (takes_expiry && !options.keeps_deadline && is("persist")) {
      options.persist = true;
    } else if (takes_expiry && has_next && options.expire.Take(words[i], words[i + 1])) {
      ++i;
    } else {
      return fail(kSyntaxError);
    }
  }
  return options;
}

// The two kinds of number. Add and Subtract return nullopt on overflow.
struct IntegerKind {
  using Number = int64_t;
  static constexpr std::string_view kEvent = "incrby";
  static constexpr std::string_view kInvalid = "is not an integer or out of range";
  static constexpr std::string_view kTooFar = "ERR applied increment would overflow";

  static std::optional<Number> Parse(std::string_view text) { return ParseInteger(text); }
  static std::string Format(Number number) { return std::to_string(number); }
  static std::optional<Number> Add(Number a, Number b) { return AddWithoutOverflow(a, b); }
  static std::optional<Number> Subtract(Number a, Number b) {
    return __builtin_sub_overflow(a, b, &a) ? std::nullopt : std::optional(a);
  }
  static void Reply(resp::Writer& reply, Number number) { reply.Integer(number); }
};

struct FloatKind {
  using Number = long double;
  static constexpr std::string_view kEvent = "incrbyfloat";
  static constexpr std::string_view kInvalid = "is not a valid float";
  static constexpr std::string_view kTooFar = "ERR applied increment would be Infinity";

  static std::optional<Number> Parse(std::string_view text) { return ParseLongDouble(text); }
  static std::string Format(Number number) { return FormatLongDouble(number); }
  static std::optional<Number> Add(Number a, Number b) {
    return std::isinf(a + b) ? std::nullopt : std::optional(a + b);
  }
  static std::optional<Number> Subtract(Number a, Number b) { return Add(a, -b); }
  static void Reply(resp::Writer& reply, Number number) {
    reply.version() >= 3 ? reply.Raw("," + Format(number) + "\r\n") : reply.Bulk(Format(number));
  }
};

// Logs a SET, which Redis replicas know. `deadline_ms` is the one that the options ask for.
void StoreIncremented(Call& call, const storage::Item* old, const std::string& text,
                      const IncrementOptions& options, int64_t deadline_ms,
                      std::string_view event) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const bool had_deadline = old != nullptr && old->expire_at_ms() != storage::kNoExpiry;
  const bool expires = options.expire.given() && !(options.keeps_deadline && had_deadline);
  if (expires && !call.applying() && deadline_ms <= call.now_ms) {
    if (old == nullptr) return;
    return DeleteKey(call, key);
  }
  storage::Item* item = call.db().PutString(key, text, /*keep_expiry=*/true);
  if (item->has_note() && (expires || options.persist)) {
    // A plain SET would drop the tags.
    call.db().SetExpiry(item, key, expires ? deadline_ms : storage::kNoExpiry);
    call.LogEffect({"set", key.key, text, "keepttl"});
    expires ? call.LogEffect({"pexpireat", key.key, Decimal(deadline_ms).view()})
            : call.LogEffect({"persist", key.key});
  } else if (expires) {
    call.db().SetExpiry(item, key, deadline_ms);
    call.LogEffect({"set", key.key, text, "pxat", Decimal(deadline_ms).view()});
  } else if (options.persist) {
    call.db().SetExpiry(item, key, storage::kNoExpiry);
    call.LogEffect({"set", key.key, text});
  } else {
    call.LogEffect({"set", key.key, text, "keepttl"});
  }
  call.Notify(KeyEvent::kString, event, key.key);
  if (expires) call.Notify(KeyEvent::kGeneric, "expire", key.key);
  if (options.persist && had_deadline) call.Notify(KeyEvent::kGeneric, "persist", key.key);
}

// Replies with the new value and with the increment that was applied.
template <typename Kind, typename Number = typename Kind::Number>
void IncrementWithin(Call& call, const IncrementOptions& options, Number increment) {
  using NumberRange = std::numeric_limits<Number>;
  const auto invalid = [&call](std::string_view what) {
    call.reply.Error("ERR " + std::string(what) + " " + std::string(Kind::kInvalid));
  };
  const auto reply = [&call](Number value, Number applied) {
    call.reply.Array(2);
    Kind::Reply(call.reply, value);
    Kind::Reply(call.reply, applied);
  };
  const std::optional<Number> lower =
      options.lower ? Kind::Parse(*options.lower) : NumberRange::lowest();
  if (!lower) return invalid("LBOUND");
  const std::optional<Number> upper =
      options.upper ? Kind::Parse(*options.upper) : NumberRange::max();
  if (!upper) return invalid("UBOUND");
  if (*lower > *upper) return call.reply.Error("ERR LBOUND can't be greater than UBOUND");
  ExpireOption::Deadline deadline;
  if (options.expire.given()) {
    deadline = options.expire.DeadlineMs(call.now_ms, "increx");
    if (!deadline.error.empty()) return call.reply.Error(deadline.error);
  } else if (options.keeps_deadline) {
    return call.reply.Error("ERR ENX flag requires an expiration");
  }

  const Call::FoundString found = call.FindString(call.Hash(call.args[1]));
  if (!found.ok) return;
  const std::optional<Number> old = found.item != nullptr ? Kind::Parse(found.value) : Number{0};
  if (!old) return invalid("value");
  if (std::isinf(*old)) return call.reply.Error("ERR value cannot be Infinity");

  const std::optional<Number> sum = Kind::Add(*old, increment);
  const Number value = sum ? std::clamp(*sum, *lower, *upper) : increment > 0 ? *upper : *lower;
  if (sum != value && !options.saturate) return reply(*old, 0);
  const std::optional<Number> applied = Kind::Subtract(value, *old);
  if (!applied) return call.reply.Error(Kind::kTooFar);
  StoreIncremented(call, found.item, Kind::Format(value), options, deadline.at_ms, Kind::kEvent);
  reply(value, *applied);
}

}  // namespace

void IncrEx(Call& call) {
  const auto options = ParseIncrementOptions(call.args.subspan(2));
  if (!options) return call.reply.Error(options.error());
  if (const std::optional<long double> increment = options->by_float) {
    return IncrementWithin<FloatKind>(call, *options, *increment);
  }
  IncrementWithin<IntegerKind>(call, *options, options->by_integer.value_or(1));
}

}  // namespace server::commands
