// Commands on lists.
#pragma once

#include "server/call/command.h"

namespace server::commands {

void LPush(Call& call);
void RPush(Call& call);
void LPushX(Call& call);
void RPushX(Call& call);
void LPop(Call& call);
void RPop(Call& call);
void LLen(Call& call);
void LRange(Call& call);
void LIndex(Call& call);
void LSet(Call& call);
void LInsert(Call& call);
void LRem(Call& call);
void LTrim(Call& call);
void LPos(Call& call);
void RPopLPush(Call& call);
void LMove(Call& call);
void LMPop(Call& call);
void BLPop(Call& call);
void BRPop(Call& call);
void BLMPop(Call& call);
void BLMove(Call& call);
void BRPopLPush(Call& call);

// clang-format off
inline constexpr Command kListCommands[] = {
    {"lpush", -3, kWrite | kGrows | kPacks | kFast, {1, 1, 1}, LPush, nullptr,
     "list", "1.0.0", "Adds elements at the head of a list"},
    {"rpush", -3, kWrite | kGrows | kPacks | kFast, {1, 1, 1}, RPush, nullptr,
     "list", "1.0.0", "Adds elements at the tail of a list"},
    {"lpushx", -3, kWrite | kGrows | kPacks | kFast, {1, 1, 1}, LPushX, nullptr,
     "list", "2.2.0", "Adds elements at the head of an existing list"},
    {"rpushx", -3, kWrite | kGrows | kPacks | kFast, {1, 1, 1}, RPushX, nullptr,
     "list", "2.2.0", "Adds elements at the tail of an existing list"},
    {"lpop", -2, kWrite | kReturnsValues | kFast, {1, 1, 1}, LPop, nullptr,
     "list", "1.0.0", "Takes elements from the head of a list"},
    {"rpop", -2, kWrite | kReturnsValues | kFast, {1, 1, 1}, RPop, nullptr,
     "list", "1.0.0", "Takes elements from the tail of a list"},
    {"llen", 2, kRead | kFast | Verb::kMeasure, {1, 1, 1}, LLen, nullptr,
     "list", "1.0.0", "Counts the elements of a list"},
    {"lrange", 4, kRead, {1, 1, 1}, LRange, nullptr,
     "list", "1.0.0", "Reads the elements of a list between two indexes"},
    {"lindex", 3, kRead, {1, 1, 1}, LIndex, nullptr,
     "list", "1.0.0", "Reads the list element at an index"},
    {"lset", 4, kWrite | kGrows, {1, 1, 1}, LSet, nullptr,
     "list", "1.0.0", "Replaces the list element at an index"},
    {"linsert", 5, kWrite | kGrows, {1, 1, 1}, LInsert, nullptr,
     "list", "2.2.0", "Adds an element next to another in a list"},
    {"lrem", 4, kWrite, {1, 1, 1}, LRem, nullptr,
     "list", "1.0.0", "Removes the list elements that equal a value"},
    {"ltrim", 4, kWrite, {1, 1, 1}, LTrim, nullptr,
     "list", "1.0.0", "Keeps only the list elements between two indexes"},
    {"lpos", -3, kRead, {1, 1, 1}, LPos, nullptr,
     "list", "6.0.6", "Finds where a value occurs in a list"},
    {"rpoplpush", 3,
     kWrite | kReturnsValues | kGrows | Verb::kListMove, {1, 2, 1}, RPopLPush, nullptr,
     "list", "1.2.0", "Moves the tail of one list to the head of another"},
    {"lmove", 5, kWrite | kReturnsValues | kGrows | Verb::kListMove, {1, 2, 1}, LMove, nullptr,
     "list", "6.2.0", "Moves an element from an end of one list to an end of another"},
    {"lmpop", -4,
     kWrite | kReturnsValues | kMovableKeys | Verb::kListPop, {.count_at = 1}, LMPop, nullptr,
     "list", "7.0.0", "Takes elements from the first list that has any"},
    {"blpop", -3, kWrite | kBlocking | Verb::kListPop, {1, -2, 1}, BLPop, nullptr,
     "list", "2.0.0", "Takes the head of the first list that has one, or waits"},
    {"brpop", -3, kWrite | kBlocking | Verb::kListPop, {1, -2, 1}, BRPop, nullptr,
     "list", "2.0.0", "Takes the tail of the first list that has one, or waits"},
    {"blmpop", -5,
     kWrite | kBlocking | kMovableKeys | Verb::kListPop, {.count_at = 2}, BLMPop, nullptr,
     "list", "7.0.0", "Like LMPOP, but waits for an element"},
    {"blmove", 6,
     kWrite | kGrows | kBlocking | Verb::kListMove, {1, 2, 1}, BLMove, nullptr,
     "list", "6.2.0", "Like LMOVE, but waits for an element"},
    {"brpoplpush", 4,
     kWrite | kGrows | kBlocking | Verb::kListMove, {1, 2, 1}, BRPopLPush, nullptr,
     "list", "2.2.0", "Like RPOPLPUSH, but waits for an element"},
};
// clang-format on

}  // namespace server::commands
