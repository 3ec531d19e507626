// HGETDEL, HGETEX and HSETEX: values of fields together with their time to live.
#include <string>
#include <unordered_set>
#include <vector>

#include "base/ascii.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"
#include "server/commands/hashes/field_removal.h"
#include "server/commands/hashes/hash_fields.h"

namespace server::commands {
namespace {

// Parses EX, PX, EXAT or PXAT. Returns nullopt for any other word.
std::optional<TimeUnit> ParseUnit(std::string_view word) {
  if (EqualsIgnoreCase(word, "ex")) return TimeUnit{.seconds = true, .relative = true};
  if (EqualsIgnoreCase(word, "px")) return TimeUnit{.relative = true};
  if (EqualsIgnoreCase(word, "exat")) return TimeUnit{.seconds = true};
  if (EqualsIgnoreCase(word, "pxat")) return TimeUnit{};
  return std::nullopt;
}

// Asks for the memory of ReplyValues. Returns false after an error reply.
bool MayReplyValues(Call& call, const storage::Hash* hash,
                    std::span<const std::string_view> fields) {
  if (hash == nullptr) return true;
  size_t bytes = 0;
  storage::IntegerBuffer digits;
  for (const std::string_view field : fields)
    bytes += BulkBytesOf(hash->Get(field, digits).value_or(""));
  return MayReply(call, bytes) && call.MayUse(fields.size() * kElementOverheadBytes);
}

// Replies with the values, or null for missing fields. Returns the existing fields, each once. If
// the command `deletes` them, a field that is named again counts as missing.
std::vector<std::string_view> ReplyValues(Call& call, const storage::Hash* hash,
                                          std::span<const std::string_view> fields, bool deletes) {
  std::vector<std::string_view> present;
  std::unordered_set<std::string_view, SecretHash> seen(0, SecretHash{&call});
  call.reply.Array(fields.size());
  storage::IntegerBuffer digits;
  for (const std::string_view field : fields) {
    const auto value = hash != nullptr ? hash->Get(field, digits) : std::nullopt;
    const bool is_first = value && seen.insert(field).second;
    value && (is_first || !deletes) ? call.reply.Bulk(*value) : call.reply.Null();
    if (is_first) present.push_back(field);
  }
  return present;
}

// How the arguments of HGETEX and HSETEX differ.
struct FieldSyntax {
  std::string_view name;
  std::string_view instead_of_expiry;
  bool sets;  // Fields have values, and there are conditions.
};
constexpr FieldSyntax kGetSyntax = {"hgetex", "persist", false};
constexpr FieldSyntax kSetSyntax = {"hsetex", "keepttl", true};

struct FieldRequest {
  bool if_none = false;  // FNX
  bool if_all = false;   // FXX
  bool keep = false;     // KEEPTTL
  bool persist = false;
  std::optional<bool> key_exists;  // XX or NX of Valkey.
  std::optional<int64_t> deadline_ms;
  std::span<const std::string_view> fields;  // In HSETEX: field, value, field, value ...
};

// Options may precede and follow the fields. Returns nullopt after an error reply.
std::optional<FieldRequest> ParseFieldRequest(Call& call, const FieldSyntax& syntax) {
  FieldRequest request;
  for (size_t at = 2; at < call.args.size(); ++at) {
    const std::string_view word = call.args[at];
    const auto is = [word](std::string_view name) { return EqualsIgnoreCase(word, name); };
    const std::optional<TimeUnit> unit = ParseUnit(word);
    if (is("fields")) {
      if (!request.fields.empty()) return call.reply.Fail(kFieldsRepeated);
      if (++at == call.args.size())
        return call.reply.Fail("ERR wrong number of arguments for '" + std::string(syntax.name) +
                               "' command");
      const auto fields = ParseCountedFields(call, call.args.subspan(at), syntax.sets ? 2 : 1,
                                             "ERR invalid number of fields");
      if (!fields) return std::nullopt;
      request.fields = *fields;
      at += fields->size();
    } else if (syntax.sets && (is("nx") || is("xx"))) {
      if (request.key_exists.has_value()) return call.reply.Fail(kSyntaxError);
      request.key_exists = is("xx");
    } else if (syntax.sets && (is("fnx") || is("fxx"))) {
      if (request.if_none || request.if_all)
        return call.reply.Fail("ERR Only one of FXX or FNX arguments can be specified");
      (is("fnx") ? request.if_none : request.if_all) = true;
    } else if (!unit && !is(syntax.instead_of_expiry)) {
      return call.reply.Fail("ERR unknown argument: " + Excerpt(word));
    } else if (request.keep || request.persist || request.deadline_ms) {
      return call.reply.Fail("ERR Only one of EX, PX, EXAT, PXAT or " +
                             base::ToUpper(syntax.instead_of_expiry) +
                             " arguments can be specified");
    } else if (!unit) {
      (syntax.sets ? request.keep : request.persist) = true;
    } else {
      if (++at == call.args.size()) return call.reply.Fail("ERR missing expire time");
      request.deadline_ms = ParseFieldDeadline(call, call.args[at], *unit, syntax.name);
      if (!request.deadline_ms) return std::nullopt;
    }
  }
  if (request.fields.empty()) return call.reply.Fail(kFieldsMissing);
  return request;
}

bool ConditionHolds(const FieldRequest& request, const storage::Hash* hash) {
  if (request.key_exists.has_value() && *request.key_exists != (hash != nullptr)) return false;
  if (!request.if_none && !request.if_all) return true;
  for (size_t i = 0; i < request.fields.size(); i += 2) {
    const bool there = hash != nullptr && hash->Contains(request.fields[i]);
    if (there ? request.if_none : request.if_all) return false;
  }
  return true;
}

}  // namespace

void HGetDel(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindHash(key);
  if (!found.ok) return;
  const auto fields = ParseFields(call, call.args.subspan(2));
  if (!fields || !MayRemoveFields(call, found.item, *fields) ||
      !MayReplyValues(call, found.value, *fields))
    return;
  DeleteFields(call, found.item, key, ReplyValues(call, found.value, *fields, /*deletes=*/true));
}

void HGetEx(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindHash(key);
  if (!found.ok) return;
  const std::optional<FieldRequest> request = ParseFieldRequest(call, kGetSyntax);
  if (!request || !MayReplyValues(call, found.value, request->fields)) return;
  const bool due = request->deadline_ms && *request->deadline_ms <= call.now_ms;
  const std::vector<std::string_view> present =
      ReplyValues(call, found.value, request->fields, due);
  if (present.empty()) return;
  if (request->deadline_ms) ExpireFieldsAt(call, found.item, key, present, *request->deadline_ms);
  if (request->persist) ClearDeadlines(call, found.item, key, present);
}

void HSetEx(Call& call) {
  const std::optional<FieldRequest> request = ParseFieldRequest(call, kSetSyntax);
  if (!request) return;
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindHash(key);
  if (!found.ok) return;
  if (!ConditionHolds(*request, found.value)) return call.reply.Integer(0);
  const bool has_deadlines = request->deadline_ms || request->keep;
  if (has_deadlines && !FieldValuesFitLog(call, key.key, request->fields))
    return call.reply.Error(kTooMuchAtOnce);

  call.reply.Integer(1);
  const bool due = request->deadline_ms && !call.applying() && *request->deadline_ms <= call.now_ms;
  storage::Item* item =
      found.item != nullptr ? found.item : call.db().Create(key, storage::Type::kHash);
  {
    const Change change(call, item, key);
    storage::Hash& hash = item->hash();
    for (size_t i = 0; i < request->fields.size(); i += 2) {
      const std::string_view field = request->fields[i];
      const std::string_view value = request->fields[i + 1];
      request->keep ? hash.SetKeepingDeadline(field, value, call.thresholds())
                    : hash.Set(field, value, call.thresholds());
      if (request->deadline_ms && !due) hash.SetDeadline(field, *request->deadline_ms);
    }
  }
  LogFieldValues(call, key.key, item->hash(), request->fields);
  call.Notify(KeyEvent::kHash, "hset", key.key);
  if (due) {
    std::vector<std::string_view> names;
    for (size_t i = 0; i < request->fields.size(); i += 2) names.push_back(request->fields[i]);
    return DeleteFields(call, item, key, names);
  }
  if (request->deadline_ms) call.Notify(KeyEvent::kHash, "hexpire", key.key);
}

}  // namespace server::commands
