// Parsing and updates shared by the field expiry commands.
#include "server/commands/hashes/hash_fields.h"

#include <algorithm>
#include <map>
#include <vector>

#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"
#include "server/commands/expire_time.h"
#include "server/commands/own_log.h"
#include "storage/types/field_deadlines.h"

namespace server::commands {
namespace {

constexpr int64_t kRedisMaxMs = (int64_t{1} << 46) - 1;

// `command... FIELDS n field...`
void LogWithFields(Call& call, std::vector<std::string_view> command,
                   std::span<const std::string_view> fields) {
  const Decimal count(static_cast<int64_t>(fields.size()));
  command.push_back("fields");
  command.push_back(count.view());
  command.insert(command.end(), fields.begin(), fields.end());
  call.LogEffect(command);
}

// A lagging Redis 8 replica ignores HPERSIST if the old deadline has passed on its clock. It still
// accepts a later deadline, so one is logged first.
void LogPersisted(Call& call, std::string_view key, std::span<const std::string_view> fields) {
  size_t bytes = LoggedBytes(key);
  for (const std::string_view field : fields) bytes += LoggedBytes(field);
  if (2 * bytes <= call.LogBytesLeft()) {
    LogWithFields(call, {"hpexpireat", key, Decimal(kRedisMaxMs).view()}, fields);
  }
  LogWithFields(call, {"hpersist", key}, fields);
}

}  // namespace

std::optional<std::span<const std::string_view>> ParseFields(
    Call& call, std::span<const std::string_view> words) {
  if (words.size() < 2 || !EqualsIgnoreCase(words[0], "fields"))
    return call.reply.Fail("ERR Mandatory argument FIELDS is missing or not at the right position");
  const std::optional<int64_t> count = ParseInteger(words[1]);
  if (!count || *count < 1)
    return call.reply.Fail("ERR Number of fields must be a positive integer");
  const std::span<const std::string_view> fields = words.subspan(2);
  if (static_cast<uint64_t>(*count) != fields.size())
    return call.reply.Fail("ERR The `numfields` parameter must match the number of arguments");
  return fields;
}

std::optional<std::span<const std::string_view>> ParseCountedFields(
    Call& call, std::span<const std::string_view> words, size_t width, std::string_view no_count) {
  const int64_t count = ParseInteger(words[0]).value_or(0);
  const bool is_count = count >= 1 && FitsInt32(count);
  if (is_count && static_cast<size_t>(count) * width < words.size()) {
    return words.subspan(1, static_cast<size_t>(count) * width);
  }
  return call.reply.Fail(is_count ? "ERR wrong number of arguments" : no_count);
}

std::optional<int64_t> ParseFieldDeadline(Call& call, std::string_view amount, const TimeUnit& unit,
                                          std::string_view command) {
  const std::optional<int64_t> number = ParseInteger(amount);
  if (!number) return call.reply.Fail(kNotAnInteger);
  if (*number < 0) return call.reply.Fail("ERR invalid expire time, must be >= 0");
  int64_t at_ms = *number;
  const bool overflows = (unit.seconds && __builtin_mul_overflow(at_ms, 1000, &at_ms)) ||
                         (unit.relative && __builtin_add_overflow(at_ms, call.now_ms, &at_ms));
  const bool too_late = at_ms > storage::FieldDeadlines::kMaxMs && !call.applying();
  if (overflows || too_late) return call.reply.Fail(InvalidExpireTime(command));
  return CapFieldDeadline(call, at_ms);
}

int64_t CapFieldDeadline(const Call& call, int64_t at_ms) {
  // A leader of an earlier release may have stored a later deadline.
  return std::min(at_ms, FromOwnLog(call) ? storage::FieldDeadlines::kMaxMs : kRedisMaxMs);
}

void ExpireFieldsAt(Call& call, storage::Item* item, const storage::HashedKey& key,
                    std::span<const std::string_view> fields, int64_t deadline_ms) {
  if (fields.empty()) return;
  if (!call.applying() && deadline_ms <= call.now_ms) return DeleteFields(call, item, key, fields);
  {
    const Change change(call, item, key);
    for (const std::string_view field : fields) {
      item->hash().SetDeadline(field, deadline_ms);
    }
  }
  LogWithFields(call, {"hpexpireat", key.key, Decimal(deadline_ms).view()}, fields);
  call.Notify(KeyEvent::kHash, "hexpire", key.key);
}

void DeleteFields(Call& call, storage::Item* item, const storage::HashedKey& key,
                  std::span<const std::string_view> fields) {
  if (fields.empty()) return;
  bool emptied = false;
  {
    const Change change(call, item, key);
    for (const std::string_view field : fields) {
      item->hash().Delete(field);
    }
    emptied = item->hash().size() == 0;
  }
  std::vector<std::string_view> effect = {"hdel", key.key};
  effect.insert(effect.end(), fields.begin(), fields.end());
  call.LogEffect(effect);
  NotifyRemoved(call, KeyEvent::kHash, "hdel", key.key, emptied);
}

void ClearDeadlines(Call& call, storage::Item* item, const storage::HashedKey& key,
                    std::span<const std::string_view> fields) {
  std::vector<std::string_view> cleared;
  for (const std::string_view field : fields) {
    if (item->hash().Deadline(field)) cleared.push_back(field);
  }
  if (cleared.empty()) return;
  {
    const Change change(call, item, key);
    for (const std::string_view field : cleared) item->hash().ClearDeadline(field);
  }
  LogPersisted(call, key.key, cleared);
  call.Notify(KeyEvent::kHash, "hpersist", key.key);
}

void LogFieldValues(Call& call, std::string_view key, const storage::Hash& hash,
                    std::span<const std::string_view> pairs) {
  std::vector<std::string_view> effect = {"hset", key};
  effect.insert(effect.end(), pairs.begin(), pairs.end());
  call.LogEffect(effect);
  if (hash.deadlines() == nullptr) return;
  std::map<int64_t, std::vector<std::string_view>> by_deadline;
  for (size_t i = 0; i < pairs.size(); i += 2) {
    if (const auto at_ms = hash.Deadline(pairs[i])) by_deadline[*at_ms].push_back(pairs[i]);
  }
  for (const auto& [at_ms, fields] : by_deadline)
    LogWithFields(call, {"hpexpireat", key, Decimal(at_ms).view()}, fields);
}

bool FieldValuesFitLog(const Call& call, std::string_view key,
                       std::span<const std::string_view> pairs) {
  constexpr size_t kOtherWordsOfDeadlineBytes = 96;
  const size_t command_bytes = LoggedBytes(key) + kOtherWordsOfDeadlineBytes;
  size_t bytes = command_bytes;
  for (size_t i = 0; i < pairs.size(); i += 2)
    bytes += 2 * LoggedBytes(pairs[i]) + LoggedBytes(pairs[i + 1]) + command_bytes;
  return bytes <= call.LogBytesLeft();
}

}  // namespace server::commands
