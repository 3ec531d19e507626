// Commands that set and read a key's expiry.
#pragma once

#include "server/call/command.h"

namespace server::commands {

void Expire(Call& call);
void PExpire(Call& call);
void ExpireAt(Call& call);
void PExpireAt(Call& call);
void Ttl(Call& call);
void PTtl(Call& call);
void ExpireTime(Call& call);
void PExpireTime(Call& call);
void Persist(Call& call);

// clang-format off
inline constexpr Command kExpiryCommands[] = {
    {"expire", -3, kWrite | kFast | kNeedsNoValue | Verb::kSetDeadline, {1, 1, 1},
     Expire, nullptr,
     "generic", "1.0.0", "Makes a key expire after some seconds"},
    {"pexpire", -3, kWrite | kFast | kNeedsNoValue | Verb::kSetDeadline, {1, 1, 1},
     PExpire, nullptr,
     "generic", "2.6.0", "Makes a key expire after some milliseconds"},
    {"expireat", -3, kWrite | kFast | kNeedsNoValue | Verb::kSetDeadline, {1, 1, 1},
     ExpireAt, nullptr,
     "generic", "1.2.0", "Makes a key expire at a Unix time in seconds"},
    {"pexpireat", -3, kWrite | kFast | kNeedsNoValue | Verb::kSetDeadline, {1, 1, 1},
     PExpireAt, nullptr,
     "generic", "2.6.0", "Makes a key expire at a Unix time in milliseconds"},
    {"ttl", 2, kRead | kFast | kNoTouch | kNeedsNoValue, {1, 1, 1}, Ttl, nullptr,
     "generic", "1.0.0", "Counts the seconds until a key expires"},
    {"pttl", 2, kRead | kFast | kNoTouch | kNeedsNoValue, {1, 1, 1}, PTtl, nullptr,
     "generic", "2.6.0", "Counts the milliseconds until a key expires"},
    {"expiretime", 2, kRead | kFast | kNoTouch | kNeedsNoValue, {1, 1, 1}, ExpireTime, nullptr,
     "generic", "7.0.0", "Tells when a key expires, as Unix time in seconds"},
    {"pexpiretime", 2, kRead | kFast | kNoTouch | kNeedsNoValue, {1, 1, 1}, PExpireTime, nullptr,
     "generic", "7.0.0", "Tells when a key expires, as Unix time in milliseconds"},
    {"persist", 2, kWrite | kFast | kNeedsNoValue, {1, 1, 1}, Persist, nullptr,
     "generic", "2.2.0", "Cancels the expiry of a key"},
};
// clang-format on

}  // namespace server::commands
