// Parts of strings: APPEND, STRLEN, GETRANGE, SETRANGE.
#include <algorithm>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"
#include "server/commands/strings/strings.h"

namespace server::commands {
void Append(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Call::FoundString found = call.FindString(key);
  if (!found.ok) return;
  const std::string_view suffix = call.args[2];
  const auto size = static_cast<int64_t>(found.value.size() + suffix.size());
  if (found.item != nullptr && size > kStringBytesMax) return call.reply.Error(kStringTooLong);

  if (found.item == nullptr) {
    // OBJECT ENCODING must not report a new key as grown.
    call.db().PutString(key, suffix);
  } else {
    if (!MayExtendString(call, found.item, static_cast<size_t>(size))) return;
    call.db().WriteString(key, found.value.size(), suffix);
  }
  call.LogAsIs();
  call.Notify(KeyEvent::kString, "append", key.key);
  call.reply.Integer(size);
}

void StrLen(Call& call) { ReplyLength(call, storage::Type::kString); }

void GetRange(Call& call) {
  const std::optional<int64_t> first = ParseInteger(call.args[2]);
  if (!first) return call.reply.Error(kNotAnInteger);
  const std::optional<int64_t> last = ParseInteger(call.args[3]);
  if (!last) return call.reply.Error(kNotAnInteger);
  const Call::FoundString found = call.FindString(call.Hash(call.args[1]));
  if (!found.ok) return;

  const auto size = static_cast<int64_t>(found.value.size());
  if (*first < 0 && *last < 0 && *first > *last) return call.reply.Bulk("");
  const int64_t begin = std::max<int64_t>(*first < 0 ? size + *first : *first, 0);
  int64_t end = std::max<int64_t>(*last < 0 ? size + *last : *last, 0);
  end = std::min(end, size - 1);
  if (begin > end || size == 0) return call.reply.Bulk("");
  call.reply.Bulk(
      found.value.substr(static_cast<size_t>(begin), static_cast<size_t>(end - begin + 1)));
}

void SubStr(Call& call) { GetRange(call); }

void SetRange(Call& call) {
  const std::optional<int64_t> offset = ParseInteger(call.args[2]);
  if (!offset) return call.reply.Error(kNotAnInteger);
  if (*offset < 0) return call.reply.Error(kOffsetOutOfRange);
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Call::FoundString found = call.FindString(key);
  if (!found.ok) return;

  const std::string_view part = call.args[3];
  if (part.empty()) return call.reply.Integer(static_cast<int64_t>(found.value.size()));
  if (*offset > kStringBytesMax - static_cast<int64_t>(part.size())) {
    return call.reply.Error(kStringTooLong);
  }

  const auto begin = static_cast<size_t>(*offset);
  const size_t size = std::max(found.value.size(), begin + part.size());
  if (!MayExtendString(call, found.item, size)) return;
  call.db().WriteString(key, begin, part);
  call.LogAsIs();
  call.Notify(KeyEvent::kString, "setrange", key.key);
  call.reply.Integer(static_cast<int64_t>(size));
}

}  // namespace server::commands
