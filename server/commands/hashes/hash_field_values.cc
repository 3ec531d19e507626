// HGETDEL, HGETEX and HSETEX: values of fields together with their time to live.
#include <algorithm>
#include <string>
#include <vector>

#include "server/call/errors.h"
#include "server/call/numbers.h"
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

// Replies with the values, or null for missing fields. Returns the existing fields, each once.
std::vector<std::string_view> ReplyValues(Call& call, const storage::Hash* hash,
                                          std::span<const std::string_view> fields) {
  std::vector<std::string_view> present;
  call.reply.Array(fields.size());
  storage::IntegerBuffer digits;
  for (const std::string_view field : fields) {
    const auto value = hash != nullptr ? hash->Get(field, digits) : std::nullopt;
    value ? call.reply.Bulk(*value) : call.reply.Null();
    if (value) present.push_back(field);
  }
  std::sort(present.begin(), present.end());
  present.erase(std::unique(present.begin(), present.end()), present.end());
  return present;
}

struct SetRequest {
  bool if_none = false;            // FNX
  bool if_all = false;             // FXX
  bool keep = false;               // KEEPTTL
  std::optional<bool> key_exists;  // XX or NX of Valkey.
  std::optional<int64_t> deadline_ms;
  std::span<const std::string_view> pairs;  // Field, value, field, value ...
};

// Returns nullopt after an error reply.
std::optional<SetRequest> ParseSetRequest(Call& call) {
  SetRequest request;
  const auto fail = [&call](std::string_view error) {
    call.reply.Error(error);
    return std::nullopt;
  };
  constexpr std::string_view kWrongCount = "ERR wrong number of arguments for 'hsetex' command";
  for (size_t at = 2; at < call.args.size(); ++at) {
    const std::string_view word = call.args[at];
    const bool is_none = EqualsIgnoreCase(word, "fnx");
    const bool is_keep = EqualsIgnoreCase(word, "keepttl");
    const std::optional<TimeUnit> unit = ParseUnit(word);
    if (request.pairs.empty() && EqualsIgnoreCase(word, "fields")) {
      if (++at == call.args.size()) return fail(kWrongCount);
      const std::optional<int64_t> count = ParseInteger(call.args[at]);
      if (!count || *count < 1) return fail("ERR invalid number of fields");
      const size_t words = 2 * static_cast<size_t>(*count);
      if (words >= call.args.size() - at) return fail(kWrongCount);
      request.pairs = call.args.subspan(at + 1, words);
      at += words;
    } else if (EqualsIgnoreCase(word, "nx") || EqualsIgnoreCase(word, "xx")) {
      if (request.key_exists.has_value()) return fail(kSyntaxError);
      request.key_exists = EqualsIgnoreCase(word, "xx");
    } else if (is_none || EqualsIgnoreCase(word, "fxx")) {
      if (request.if_none || request.if_all) {
        return fail("ERR Only one of FXX or FNX arguments can be specified");
      }
      (is_none ? request.if_none : request.if_all) = true;
    } else if (is_keep || unit) {
      if (request.keep || request.deadline_ms) {
        return fail("ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified");
      }
      request.keep = is_keep;
      if (is_keep) continue;
      if (++at == call.args.size()) return fail(kSyntaxError);
      request.deadline_ms = ParseFieldDeadline(call, call.args[at], *unit, "hsetex");
      if (!request.deadline_ms) return std::nullopt;
    } else {
      return fail("ERR unknown argument: " + std::string(word));
    }
  }
  if (request.pairs.empty()) return fail(kWrongCount);
  return request;
}

bool ConditionHolds(const SetRequest& request, const storage::Hash* hash) {
  if (request.key_exists.has_value() && *request.key_exists != (hash != nullptr)) return false;
  if (!request.if_none && !request.if_all) return true;
  for (size_t i = 0; i < request.pairs.size(); i += 2) {
    const bool there = hash != nullptr && hash->Contains(request.pairs[i]);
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
  if (!fields) return;
  DeleteFields(call, found.item, key, ReplyValues(call, found.value, *fields));
}

void HGetEx(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindHash(key);
  if (!found.ok) return;
  const std::optional<TimeUnit> unit = ParseUnit(call.args[2]);
  const bool persist = EqualsIgnoreCase(call.args[2], "persist");
  std::optional<int64_t> deadline_ms;
  if (unit) {
    deadline_ms = ParseFieldDeadline(call, call.args[3], *unit, "hgetex");
    if (!deadline_ms) return;
  }
  const auto fields = ParseFields(call, call.args.subspan(unit ? 4 : persist ? 3 : 2));
  if (!fields) return;
  const std::vector<std::string_view> present = ReplyValues(call, found.value, *fields);
  if (present.empty()) return;
  if (deadline_ms) ExpireFieldsAt(call, found.item, key, present, *deadline_ms);
  if (persist) ClearDeadlines(call, found.item, key, present);
}

void HSetEx(Call& call) {
  const std::optional<SetRequest> request = ParseSetRequest(call);
  if (!request) return;
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindHash(key);
  if (!found.ok) return;
  if (!ConditionHolds(*request, found.value)) return call.reply.Integer(0);
  const bool has_deadlines = request->deadline_ms || request->keep;
  if (has_deadlines && !FieldValuesFitLog(call, key.key, request->pairs))
    return call.reply.Error(kTooMuchAtOnce);

  call.reply.Integer(1);
  // Fields whose deadline has already passed are never stored.
  if (request->deadline_ms && !call.applying() && *request->deadline_ms <= call.now_ms) {
    std::vector<std::string_view> present;
    for (size_t i = 0; i < request->pairs.size(); i += 2) {
      const std::string_view field = request->pairs[i];
      if (found.value != nullptr && found.value->Contains(field)) present.push_back(field);
    }
    return DeleteFields(call, found.item, key, present);
  }
  storage::Item* item =
      found.item != nullptr ? found.item : call.db().Create(key, storage::Type::kHash);
  {
    const Change change(call, item, key);
    storage::Hash& hash = item->hash();
    for (size_t i = 0; i < request->pairs.size(); i += 2) {
      const std::string_view field = request->pairs[i];
      const std::string_view value = request->pairs[i + 1];
      request->keep ? hash.SetKeepingDeadline(field, value, call.thresholds())
                    : hash.Set(field, value, call.thresholds());
      if (request->deadline_ms) hash.SetDeadline(field, *request->deadline_ms);
    }
  }
  LogFieldValues(call, key.key, item->hash(), request->pairs);
  call.Notify(KeyEvent::kHash, "hset", key.key);
  if (request->deadline_ms) call.Notify(KeyEvent::kHash, "hexpire", key.key);
}

}  // namespace server::commands
