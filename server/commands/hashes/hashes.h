// Commands on hashes.
#pragma once

#include "server/call/command.h"

namespace server::commands {

void HSet(Call& call);
void HMSet(Call& call);
void HSetNx(Call& call);
void HGet(Call& call);
void HMGet(Call& call);
void HGetAll(Call& call);
void HKeys(Call& call);
void HVals(Call& call);
void HLen(Call& call);
void HDel(Call& call);
void HExists(Call& call);
void HStrLen(Call& call);
void HIncrBy(Call& call);
void HIncrByFloat(Call& call);
void HScan(Call& call);
void HRandField(Call& call);

// clang-format off
inline constexpr Command kHashCommands[] = {
    {"hset", -4, kWrite | kGrows | kFast, {1, 1, 1}, HSet, nullptr,
     "hash", "2.0.0", "Stores fields in a hash and counts the new ones"},
    {"hmset", -4, kWrite | kGrows | kFast, {1, 1, 1}, HMSet, nullptr,
     "hash", "2.0.0", "Stores fields in a hash"},
    {"hsetnx", 4, kWrite | kGrows | kFast, {1, 1, 1}, HSetNx, nullptr,
     "hash", "2.0.0", "Stores a field in a hash unless it exists"},
    {"hget", 3, kRead | kFast, {1, 1, 1}, HGet, nullptr,
     "hash", "2.0.0", "Reads a field of a hash"},
    {"hmget", -3, kRead | kFast, {1, 1, 1}, HMGet, nullptr,
     "hash", "2.0.0", "Reads several fields of a hash"},
    {"hgetall", 2, kRead, {1, 1, 1}, HGetAll, nullptr,
     "hash", "2.0.0", "Reads a whole hash"},
    {"hkeys", 2, kRead, {1, 1, 1}, HKeys, nullptr,
     "hash", "2.0.0", "Lists the field names of a hash"},
    {"hvals", 2, kRead, {1, 1, 1}, HVals, nullptr,
     "hash", "2.0.0", "Lists the values of a hash"},
    {"hlen", 2, kRead | kFast | Verb::kMeasure, {1, 1, 1}, HLen, nullptr,
     "hash", "2.0.0", "Counts the fields of a hash"},
    {"hdel", -3, kWrite | kFast, {1, 1, 1}, HDel, nullptr,
     "hash", "2.0.0", "Removes fields from a hash"},
    {"hexists", 3, kRead | kFast, {1, 1, 1}, HExists, nullptr,
     "hash", "2.0.0", "Tells whether a hash has a field"},
    {"hstrlen", 3, kRead | kFast, {1, 1, 1}, HStrLen, nullptr,
     "hash", "3.2.0", "Counts the bytes of a field's value"},
    {"hincrby", 4, kWrite | kGrows | kFast, {1, 1, 1}, HIncrBy, nullptr,
     "hash", "2.0.0", "Adds to an integer in a hash"},
    {"hincrbyfloat", 4, kWrite | kGrows | kFast, {1, 1, 1}, HIncrByFloat, nullptr,
     "hash", "2.6.0", "Adds to a floating-point number in a hash"},
    {"hscan", -3, kRead | Verb::kScanMembers, {1, 1, 1}, HScan, nullptr,
     "hash", "2.8.0", "Reads a hash a batch at a time"},
    {"hrandfield", -2, kRead, {1, 1, 1}, HRandField, nullptr,
     "hash", "6.2.0", "Picks fields of a hash at random"},
};
// clang-format on

}  // namespace server::commands
