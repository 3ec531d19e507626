// Commands on strings.
#pragma once

#include <cstdint>

#include "server/call/command.h"

namespace server::commands {

inline constexpr int64_t kStringBytesMax = 512LL << 20;  // proto-max-bulk-len

void Set(Call& call);
void Get(Call& call);
void GetSet(Call& call);
void GetDel(Call& call);
void GetEx(Call& call);
void SetNx(Call& call);
void SetEx(Call& call);
void PSetEx(Call& call);
void MSet(Call& call);
void MSetNx(Call& call);
void MSetEx(Call& call);
bool FindMSetExKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes);
void MGet(Call& call);
void Append(Call& call);
void StrLen(Call& call);
void Incr(Call& call);
void Decr(Call& call);
void IncrBy(Call& call);
void DecrBy(Call& call);
void IncrByFloat(Call& call);
void IncrEx(Call& call);
void GetRange(Call& call);
void SubStr(Call& call);
void SetRange(Call& call);
void Lcs(Call& call);

// clang-format off
inline constexpr Command kStringCommands[] = {
    {"set", -3,
     kWrite | kReturnsValues | kGrows | kFastIfShort | kReadsIfGet | Verb::kSetString,
     {1, 1, 1}, Set, nullptr,
     "string", "1.0.0", "Stores a string, optionally with a condition or an expiry",
     {}, {}, /*string_at=*/2},
    {"get", 2, kRead | kFast | Verb::kCopyStrings, {1, 1, 1}, Get, nullptr,
     "string", "1.0.0", "Reads a string"},
    {"getset", 3, kWrite | kReturnsValues | kGrows | kFast, {1, 1, 1}, GetSet, nullptr,
     "string", "1.0.0", "Stores a string and returns the previous one"},
    {"getdel", 2, kWrite | kReturnsValues | kFast, {1, 1, 1}, GetDel, nullptr,
     "string", "6.2.0", "Reads a string and deletes its key"},
    {"getex", -2, kWrite | kReturnsValues | kFast, {1, 1, 1}, GetEx, nullptr,
     "string", "6.2.0", "Reads a string and changes its expiry"},
    {"setnx", 3, kWrite | kGrows | kFast | Verb::kSparesValue, {1, 1, 1}, SetNx, nullptr,
     "string", "1.0.0", "Stores a string unless the key exists",
     {}, {}, /*string_at=*/2},
    {"setex", 4, kWrite | kGrows | Verb::kSparesValue, {1, 1, 1}, SetEx, nullptr,
     "string", "2.0.0", "Stores a string that expires after some seconds",
     {}, {}, /*string_at=*/3},
    {"psetex", 4, kWrite | kGrows | Verb::kSparesValue, {1, 1, 1}, PSetEx, nullptr,
     "string", "2.6.0", "Stores a string that expires after some milliseconds",
     {}, {}, /*string_at=*/3},
    {"mset", -3, kWrite | kGrows | kEachKey | kBlindWrite, {1, -1, 2}, MSet, nullptr,
     "string", "1.0.1", "Stores several strings"},
    {"msetnx", -3, kWrite | kGrows | Verb::kSetIfAllAbsent, {1, -1, 2}, MSetNx, nullptr,
     "string", "1.0.1", "Stores several strings unless any of the keys exists"},
    {"msetex", -4, kWrite | kGrows | kMovableKeys | Verb::kSparesValue, {.find = FindMSetExKeys}, MSetEx, nullptr,
     "string", "8.4.0", "Stores several strings, optionally with a condition or an expiry"},
    {"mget", -2, kRead | kFast | kEachKey | Verb::kCopyStrings, {1, -1, 1}, MGet, nullptr,
     "string", "1.0.0", "Reads several strings"},
    {"append", 3, kWrite | kGrows | kFast, {1, 1, 1}, Append, nullptr,
     "string", "2.0.0", "Adds bytes to the end of a string"},
    {"strlen", 2, kRead | kFast | Verb::kMeasure, {1, 1, 1}, StrLen, nullptr,
     "string", "2.2.0", "Counts the bytes of a string"},
    {"incr", 2, kWrite | kGrows | kFast, {1, 1, 1}, Incr, nullptr,
     "string", "1.0.0", "Adds 1 to an integer"},
    {"decr", 2, kWrite | kGrows | kFast, {1, 1, 1}, Decr, nullptr,
     "string", "1.0.0", "Subtracts 1 from an integer"},
    {"incrby", 3, kWrite | kGrows | kFast, {1, 1, 1}, IncrBy, nullptr,
     "string", "1.0.0", "Adds to an integer"},
    {"decrby", 3, kWrite | kGrows | kFast, {1, 1, 1}, DecrBy, nullptr,
     "string", "1.0.0", "Subtracts from an integer"},
    {"incrbyfloat", 3, kWrite | kGrows | kFast, {1, 1, 1}, IncrByFloat, nullptr,
     "string", "2.6.0", "Adds to a floating-point number"},
    {"increx", -2, kWrite | kGrows | kFast, {1, 1, 1}, IncrEx, nullptr,
     "string", "8.8.0", "Adds to a number within bounds, and changes its expiry"},
    {"getrange", 4, kRead, {1, 1, 1}, GetRange, nullptr,
     "string", "2.4.0", "Reads the bytes of a string between two offsets"},
    {"substr", 4, kRead, {1, 1, 1}, SubStr, nullptr,
     "string", "1.0.0", "Reads the bytes of a string between two offsets"},
    {"setrange", 4, kWrite | kGrows, {1, 1, 1}, SetRange, nullptr,
     "string", "2.2.0", "Writes bytes into a string at an offset"},
    {"lcs", -3, kRead, {1, 2, 1}, Lcs, nullptr,
     "string", "7.0.0", "Finds the longest subsequence that two strings share"},
};
// clang-format on

}  // namespace server::commands
