// HEXPIRE, HTTL, HPERSIST and related commands.
#include <string>
#include <unordered_set>
#include <vector>

#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"
#include "server/commands/hashes/hash_fields.h"

namespace server::commands {
namespace {

// The reply for one field.
enum FieldReply : int64_t { kNoField = -2, kNoDeadline = -1, kNotMet = 0, kDone = 1, kDeleted = 2 };

struct FieldConditions {
  bool nx = false;
  bool xx = false;
  bool gt = false;
  bool lt = false;

  bool Take(std::string_view word) {
    if (EqualsIgnoreCase(word, "nx")) return nx = true;
    if (EqualsIgnoreCase(word, "xx")) return xx = true;
    if (EqualsIgnoreCase(word, "gt")) return gt = true;
    if (EqualsIgnoreCase(word, "lt")) return lt = true;
    return false;
  }
  // Valkey allows XX together with GT or LT.
  bool Conflict() const { return (nx && (xx || gt || lt)) || (gt && lt); }
  // A missing deadline compares as infinity.
  bool Hold(std::optional<int64_t> current_ms, int64_t wanted_ms) const {
    if (!current_ms) return !xx && !gt;
    return !nx && (!gt || wanted_ms > *current_ms) && (!lt || wanted_ms < *current_ms);
  }
};

// Parses the fields, and the conditions before and after them. Returns nullopt after an error
// reply.
std::optional<std::span<const std::string_view>> ParseFieldsAndConditions(
    Call& call, FieldConditions& conditions) {
  std::optional<std::span<const std::string_view>> fields;
  for (size_t at = 3; at < call.args.size(); ++at) {
    const std::string_view word = call.args[at];
    if (conditions.Take(word)) continue;
    if (!EqualsIgnoreCase(word, "fields"))
      return call.reply.Fail("ERR unknown argument: " + Excerpt(word));
    if (fields) return call.reply.Fail(kFieldsRepeated);
    if (at + 2 >= call.args.size())
      return call.reply.Fail("ERR FIELDS requires at least numfields and one field argument");
    fields = ParseCountedFields(call, call.args.subspan(++at), 1,
                                "ERR Parameter `numFields` should be greater than 0");
    if (!fields) return std::nullopt;
    at += fields->size();
  }
  if (!fields) return call.reply.Fail(kFieldsMissing);
  if (conditions.Conflict()) return call.reply.Fail("ERR Multiple condition flags specified");
  return fields;
}

void SetDeadlines(Call& call, const TimeUnit& unit, std::string_view command) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindHash(key);
  if (!found.ok) return;
  const auto deadline_ms = ParseFieldDeadline(call, call.args[2], unit, command);
  if (!deadline_ms) return;
  FieldConditions conditions;
  const auto fields = ParseFieldsAndConditions(call, conditions);
  if (!fields) return;

  const bool due = !call.applying() && *deadline_ms <= call.now_ms;
  std::vector<std::string_view> changed;
  // A field that is named again has its new deadline, or counts as missing after its deletion.
  std::unordered_set<std::string_view, SecretHash> done(0, SecretHash{&call});
  call.reply.Array(fields->size());
  for (const std::string_view field : *fields) {
    const bool is_done = done.contains(field);
    if (found.value == nullptr || !found.value->Contains(field) || (due && is_done)) {
      call.reply.Integer(kNoField);
    } else if (!conditions.Hold(is_done ? deadline_ms : found.value->Deadline(field),
                                *deadline_ms)) {
      call.reply.Integer(kNotMet);
    } else {
      if (done.insert(field).second) changed.push_back(field);
      call.reply.Integer(due ? kDeleted : kDone);
    }
  }
  ExpireFieldsAt(call, found.item, key, changed, *deadline_ms);
}

// Replies with each field's deadline, converted by `convert`.
template <typename Convert>
void ReplyDeadlines(Call& call, Convert convert) {
  const auto found = call.FindHash(call.Hash(call.args[1]));
  if (!found.ok) return;
  const auto fields = ParseFields(call, call.args.subspan(2));
  if (!fields) return;
  call.reply.Array(fields->size());
  for (const std::string_view field : *fields) {
    if (found.value == nullptr || !found.value->Contains(field) ||
        IsHiddenField(call, *found.value, field)) {
      call.reply.Integer(kNoField);
    } else if (const std::optional<int64_t> at_ms = found.value->Deadline(field)) {
      call.reply.Integer(convert(*at_ms));
    } else {
      call.reply.Integer(kNoDeadline);
    }
  }
}

int64_t SecondsUp(int64_t milliseconds) { return (milliseconds + 999) / 1000; }

}  // namespace

void HExpire(Call& call) { SetDeadlines(call, {.seconds = true, .relative = true}, "hexpire"); }

void HPExpire(Call& call) { SetDeadlines(call, {.relative = true}, "hpexpire"); }

void HExpireAt(Call& call) { SetDeadlines(call, {.seconds = true}, "hexpireat"); }

void HPExpireAt(Call& call) { SetDeadlines(call, {}, "hpexpireat"); }

void HTtl(Call& call) {
  ReplyDeadlines(call, [&](int64_t at_ms) { return SecondsUp(at_ms - call.now_ms); });
}

void HPTtl(Call& call) {
  ReplyDeadlines(call, [&](int64_t at_ms) { return at_ms - call.now_ms; });
}

void HExpireTime(Call& call) { ReplyDeadlines(call, SecondsUp); }

void HPExpireTime(Call& call) {
  ReplyDeadlines(call, [](int64_t at_ms) { return at_ms; });
}

void HPersist(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindHash(key);
  if (!found.ok) return;
  const auto fields = ParseFields(call, call.args.subspan(2));
  if (!fields) return;
  std::unordered_set<std::string_view, SecretHash> done(0, SecretHash{&call});
  call.reply.Array(fields->size());
  for (const std::string_view field : *fields) {
    if (found.value == nullptr || !found.value->Contains(field)) {
      call.reply.Integer(kNoField);
    } else {
      call.reply.Integer(found.value->Deadline(field) && done.insert(field).second ? kDone
                                                                                   : kNoDeadline);
    }
  }
  if (found.item != nullptr) ClearDeadlines(call, found.item, key, *fields);
}

}  // namespace server::commands
