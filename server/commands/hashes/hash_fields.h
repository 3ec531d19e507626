// Commands on the expiry of hash fields.
//
// The leader expires fields by its clock and logs their deletion. Until then every replica hides
// them from its readers.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "server/call/call.h"
#include "server/call/command.h"
#include "storage/types/field_deadlines.h"
#include "storage/types/hash.h"

namespace server::commands {

void HExpire(Call& call);
void HPExpire(Call& call);
void HExpireAt(Call& call);
void HPExpireAt(Call& call);
void HTtl(Call& call);
void HPTtl(Call& call);
void HExpireTime(Call& call);
void HPExpireTime(Call& call);
void HPersist(Call& call);
void HGetDel(Call& call);
void HGetEx(Call& call);
void HSetEx(Call& call);

// Whether the hash has expired fields that are not deleted yet.
inline bool HasHiddenFields(const Call& call, const storage::Hash& hash) {
  return !call.applying() && hash.deadlines() != nullptr &&
         hash.deadlines()->first() <= call.now_ms;
}
inline bool IsHiddenField(const Call& call, const storage::Hash& hash, std::string_view field) {
  return HasHiddenFields(call, hash) && hash.Deadline(field).value_or(INT64_MAX) <= call.now_ms;
}

// Parses `FIELDS numfields field [field ...]` from all of `words`. Returns nullopt after an
// error reply.
std::optional<std::span<const std::string_view>> ParseFields(
    Call& call, std::span<const std::string_view> words);

// Parses `numfields field...` at the start of `words`, for the commands whose options may follow.
// Each field has `width` words. Returns nullopt after an error reply, which is `no_count` for an
// invalid number.
std::optional<std::span<const std::string_view>> ParseCountedFields(
    Call& call, std::span<const std::string_view> words, size_t width, std::string_view no_count);

inline constexpr std::string_view kFieldsRepeated = "ERR FIELDS keyword specified multiple times";
inline constexpr std::string_view kFieldsMissing = "ERR missing FIELDS argument";

struct TimeUnit {
  bool seconds = false;
  bool relative = false;  // Relative to the current time.
};
// Converts a client's expiry argument to Unix milliseconds. Returns nullopt after an error reply.
std::optional<int64_t> ParseFieldDeadline(Call& call, std::string_view amount, const TimeUnit& unit,
                                          std::string_view command);

// Caps a deadline at the latest that Redis accepts, in the year 4199. Valkey allows later ones.
int64_t CapFieldDeadline(const Call& call, int64_t at_ms);

// Sets the deadline of existing fields, or deletes them if the leader's clock has passed it. Logs
// the outcome.
void ExpireFieldsAt(Call& call, storage::Item* item, const storage::HashedKey& key,
                    std::span<const std::string_view> fields, int64_t deadline_ms);
// Deletes existing fields.
void DeleteFields(Call& call, storage::Item* item, const storage::HashedKey& key,
                  std::span<const std::string_view> fields);
// Ignores fields without a deadline.
void ClearDeadlines(Call& call, storage::Item* item, const storage::HashedKey& key,
                    std::span<const std::string_view> fields);
// Logs stored fields as HSET, followed by HPEXPIREAT for those that have a deadline in `hash`. A
// Redis replica that knows no deadlines still gets the values. `pairs` is field, value, field ...
void LogFieldValues(Call& call, std::string_view key, const storage::Hash& hash,
                    std::span<const std::string_view> pairs);
// Whether LogFieldValues fits into the log, even if each field has its own deadline.
bool FieldValuesFitLog(const Call& call, std::string_view key,
                       std::span<const std::string_view> pairs);

// clang-format off
inline constexpr Command kHashFieldCommands[] = {
    {"hexpire", -6, kWrite | kFast, {1, 1, 1}, HExpire, nullptr,
     "hash", "7.4.0", "Makes fields of a hash expire after some seconds"},
    {"hpexpire", -6, kWrite | kFast, {1, 1, 1}, HPExpire, nullptr,
     "hash", "7.4.0", "Makes fields of a hash expire after some milliseconds"},
    {"hexpireat", -6, kWrite | kFast, {1, 1, 1}, HExpireAt, nullptr,
     "hash", "7.4.0", "Makes fields of a hash expire at a Unix time in seconds"},
    {"hpexpireat", -6, kWrite | kFast | kNewerEffect, {1, 1, 1}, HPExpireAt, nullptr,
     "hash", "7.4.0", "Makes fields of a hash expire at a Unix time in milliseconds"},
    {"httl", -5, kRead | kFast, {1, 1, 1}, HTtl, nullptr,
     "hash", "7.4.0", "Counts the seconds until fields of a hash expire"},
    {"hpttl", -5, kRead | kFast, {1, 1, 1}, HPTtl, nullptr,
     "hash", "7.4.0", "Counts the milliseconds until fields of a hash expire"},
    {"hexpiretime", -5, kRead | kFast, {1, 1, 1}, HExpireTime, nullptr,
     "hash", "7.4.0", "Tells when fields of a hash expire, as Unix time in seconds"},
    {"hpexpiretime", -5, kRead | kFast, {1, 1, 1}, HPExpireTime, nullptr,
     "hash", "7.4.0", "Tells when fields of a hash expire, as Unix time in milliseconds"},
    {"hpersist", -5, kWrite | kFast | kNewerEffect, {1, 1, 1}, HPersist, nullptr,
     "hash", "7.4.0", "Cancels the expiry of fields of a hash"},
    {"hgetdel", -5, kWrite | kReturnsValues | kFast, {1, 1, 1}, HGetDel, nullptr,
     "hash", "8.0.0", "Reads fields of a hash and removes them"},
    {"hgetex", -5, kWrite | kReturnsValues | kFast, {1, 1, 1}, HGetEx, nullptr,
     "hash", "8.0.0", "Reads fields of a hash and changes their expiry"},
    {"hsetex", -6, kWrite | kGrows | kFast | kNewerEffect, {1, 1, 1}, HSetEx, nullptr,
     "hash", "8.0.0", "Stores fields in a hash, optionally with a condition or an expiry"},
};
// clang-format on

}  // namespace server::commands
