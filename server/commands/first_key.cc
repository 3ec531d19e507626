#include "server/commands/first_key.h"

#include <cmath>
#include <limits>

#include "server/call/errors.h"
#include "server/call/numbers.h"

namespace server::commands {
namespace {

// `numkeys_at` is the index of the numkeys argument. Returns nullopt after an error reply.
std::optional<PopRequest> ParsePopRequest(Call& call, size_t numkeys_at, const PopKind& kind) {
  const std::span<const std::string_view> rest = call.args.subspan(numkeys_at + 1);
  const std::optional<int64_t> key_count = ParseInteger(call.args[numkeys_at]);
  if (!key_count || *key_count < 1) return call.reply.Fail("ERR numkeys should be greater than 0");
  if (static_cast<uint64_t>(*key_count) >= rest.size()) return call.reply.Fail(kSyntaxError);

  const auto end_at = static_cast<size_t>(*key_count);
  PopRequest request{.keys = rest.first(end_at)};
  request.from_back = EqualsIgnoreCase(rest[end_at], kind.back);
  if (!request.from_back && !EqualsIgnoreCase(rest[end_at], kind.front))
    return call.reply.Fail(kSyntaxError);

  const std::span<const std::string_view> options = rest.subspan(end_at + 1);
  if (options.empty()) return request;
  if (options.size() == 1 || !EqualsIgnoreCase(options[0], "count"))
    return call.reply.Fail(kSyntaxError);
  const std::optional<int64_t> count = ParseInteger(options[1]);
  if (!count || *count < 1) return call.reply.Fail("ERR count should be greater than 0");
  if (options.size() > 2) return call.reply.Fail(kSyntaxError);
  request.count = static_cast<size_t>(*count);
  return request;
}

}  // namespace

std::optional<int64_t> ParseTimeout(Call& call, std::string_view seconds) {
  const std::optional<long double> amount = ParseLongDouble(seconds);
  if (!amount) return call.reply.Fail("ERR timeout is not a float or out of range");
  // Round up, or a very short timeout would become 0, which means no timeout.
  const long double milliseconds = std::ceil(*amount * 1000);
  if (milliseconds < 0) return call.reply.Fail("ERR timeout is negative");
  const int64_t longest_ms = std::numeric_limits<int64_t>::max() - call.now_ms;
  if (milliseconds > static_cast<long double>(longest_ms))
    return call.reply.Fail("ERR timeout is out of range");
  return static_cast<int64_t>(milliseconds);
}

FirstKey FindFirst(Call& call, std::span<const std::string_view> keys, storage::Type type) {
  for (const std::string_view name : keys) {
    const storage::HashedKey key = call.Hash(name);
    storage::Item* item = call.Find(key);
    if (item == nullptr) continue;
    if (item->type() == type) return {.item = item, .key = key};
    call.reply.Error(kWrongType);
    return {.ok = false};
  }
  return {};
}

void WaitForKeys(Call& call, std::span<const std::string_view> keys, int64_t timeout_ms) {
  if (!call.may_block()) return call.reply.NullArray();
  call.Block(keys, timeout_ms);
}

void PopSome(Call& call, const PopKind& kind) {
  const std::optional<PopRequest> request = ParsePopRequest(call, 1, kind);
  if (!request) return;
  const FirstKey first = FindFirst(call, request->keys, kind.type);
  if (!first.ok) return;
  if (first.item == nullptr) return call.reply.NullArray();
  kind.pop(call, first, *request);
}

void PopSomeOrWait(Call& call, const PopKind& kind) {
  const std::optional<PopRequest> request = ParsePopRequest(call, 2, kind);
  if (!request) return;
  const std::optional<int64_t> timeout_ms = ParseTimeout(call, call.args[1]);
  if (!timeout_ms) return;
  const FirstKey first = FindFirst(call, request->keys, kind.type);
  if (!first.ok) return;
  if (first.item == nullptr) return WaitForKeys(call, request->keys, *timeout_ms);
  kind.pop(call, first, *request);
}

}  // namespace server::commands
