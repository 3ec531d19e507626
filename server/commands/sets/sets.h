// Commands on sets.
#pragma once

#include "server/call/command.h"

namespace server::commands {

void SAdd(Call& call);
void SRem(Call& call);
void SIsMember(Call& call);
void SMIsMember(Call& call);
void SCard(Call& call);
void SMembers(Call& call);
void SPop(Call& call);
void SRandMember(Call& call);
void SScan(Call& call);
void SMove(Call& call);
void SInter(Call& call);
void SUnion(Call& call);
void SDiff(Call& call);
void SInterStore(Call& call);
void SUnionStore(Call& call);
void SDiffStore(Call& call);
void SInterCard(Call& call);

// clang-format off
inline constexpr Command kSetCommands[] = {
    {"sadd", -3, kWrite | kGrows | kFast, {1, 1, 1}, SAdd, nullptr,
     "set", "1.0.0", "Puts members into a set"},
    {"srem", -3, kWrite | kFast, {1, 1, 1}, SRem, nullptr,
     "set", "1.0.0", "Takes the named members out of a set"},
    {"sismember", 3, kRead | kFast, {1, 1, 1}, SIsMember, nullptr,
     "set", "1.0.0", "Tells whether a set has a member"},
    {"smismember", -3, kRead | kFast, {1, 1, 1}, SMIsMember, nullptr,
     "set", "6.2.0", "Tells which of several members a set has"},
    {"scard", 2, kRead | kFast | Verb::kMeasure, {1, 1, 1}, SCard, nullptr,
     "set", "1.0.0", "Counts the members of a set"},
    {"smembers", 2, kRead, {1, 1, 1}, SMembers, nullptr,
     "set", "1.0.0", "Reads a whole set"},
    {"spop", -2, kWrite | kReturnsValues | kFast, {1, 1, 1}, SPop, nullptr,
     "set", "1.0.0", "Takes random members out of a set"},
    {"srandmember", -2, kRead, {1, 1, 1}, SRandMember, nullptr,
     "set", "1.0.0", "Picks members of a set at random"},
    {"sscan", -3, kRead | Verb::kScanMembers, {1, 1, 1}, SScan, nullptr,
     "set", "2.8.0", "Reads a set a batch at a time"},
    {"smove", 4, kWrite | kFast | Verb::kSetMove, {1, 2, 1}, SMove, nullptr,
     "set", "1.0.0", "Transfers a member between two sets"},
    {"sinter", -2, kRead, {1, -1, 1}, SInter, nullptr,
     "set", "1.0.0", "Lists the members that all the sets have"},
    {"sunion", -2, kRead, {1, -1, 1}, SUnion, nullptr,
     "set", "1.0.0", "Lists the members that any of the sets has"},
    {"sdiff", -2, kRead, {1, -1, 1}, SDiff, nullptr,
     "set", "1.0.0", "Lists the members that only the first set has"},
    {"sinterstore", -3, kWrite | kGrows, {1, -1, 1}, SInterStore, nullptr,
     "set", "1.0.0", "Stores the result of SINTER"},
    {"sunionstore", -3, kWrite | kGrows, {1, -1, 1}, SUnionStore, nullptr,
     "set", "1.0.0", "Stores the result of SUNION"},
    {"sdiffstore", -3, kWrite | kGrows, {1, -1, 1}, SDiffStore, nullptr,
     "set", "1.0.0", "Stores the result of SDIFF"},
    {"sintercard", -3, kRead | kMovableKeys, {0, 0, 0, 1}, SInterCard, nullptr,
     "set", "7.0.0", "Counts the members that all the sets have"},
};
// clang-format on

}  // namespace server::commands
