// Commands on sorted sets.
#pragma once

#include "server/call/command.h"

namespace server::commands {

void ZAdd(Call& call);
void ZAddWords(Call& call, std::span<const std::string_view> args);  // For GEOADD.
void ZIncrBy(Call& call);
void ZRem(Call& call);
void ZScore(Call& call);
void ZMScore(Call& call);
void ZCard(Call& call);
void ZCount(Call& call);
void ZRank(Call& call);
void ZRevRank(Call& call);
void ZRange(Call& call);
void ZRangeStore(Call& call);
void ZRevRange(Call& call);
void ZRangeByScore(Call& call);
void ZRevRangeByScore(Call& call);
void ZRangeByLex(Call& call);
void ZRevRangeByLex(Call& call);
void ZLexCount(Call& call);
void ZPopMin(Call& call);
void ZPopMax(Call& call);
void ZMPop(Call& call);
void BZPopMin(Call& call);
void BZPopMax(Call& call);
void BZMPop(Call& call);
void ZScan(Call& call);
void ZRemRangeByRank(Call& call);
void ZRemRangeByScore(Call& call);
void ZRemRangeByLex(Call& call);
void ZRandMember(Call& call);
void ZUnion(Call& call);
void ZInter(Call& call);
void ZDiff(Call& call);
void ZInterCard(Call& call);
void ZUnionStore(Call& call);
void ZInterStore(Call& call);
void ZDiffStore(Call& call);

// clang-format off
inline constexpr Command kSortedSetCommands[] = {
    {"zadd", -4, kWrite | kGrows | kFast, {1, 1, 1}, ZAdd, nullptr,
     "sorted-set", "1.2.0", "Stores members with their scores in a sorted set"},
    {"zincrby", 4, kWrite | kGrows | kFast, {1, 1, 1}, ZIncrBy, nullptr,
     "sorted-set", "1.2.0", "Adds to the score of a member"},
    {"zrem", -3, kWrite | kFast, {1, 1, 1}, ZRem, nullptr,
     "sorted-set", "1.2.0", "Takes the named members out of a sorted set"},
    {"zscore", 3, kRead | kFast, {1, 1, 1}, ZScore, nullptr,
     "sorted-set", "1.2.0", "Reads the score of a member"},
    {"zmscore", -3, kRead | kFast, {1, 1, 1}, ZMScore, nullptr,
     "sorted-set", "6.2.0", "Reads the scores of several members"},
    {"zcard", 2, kRead | kFast | Verb::kMeasure, {1, 1, 1}, ZCard, nullptr,
     "sorted-set", "1.2.0", "Counts the members of a sorted set"},
    {"zcount", 4, kRead | kFast, {1, 1, 1}, ZCount, nullptr,
     "sorted-set", "2.0.0", "Counts the members between two scores"},
    {"zrank", -3, kRead | kFast, {1, 1, 1}, ZRank, nullptr,
     "sorted-set", "2.0.0", "Finds a member's rank, counted from the lowest score"},
    {"zrevrank", -3, kRead | kFast, {1, 1, 1}, ZRevRank, nullptr,
     "sorted-set", "2.0.0", "Finds a member's rank, counted from the highest score"},
    {"zrange", -4, kRead, {1, 1, 1}, ZRange, nullptr,
     "sorted-set", "1.2.0", "Reads members between two ranks, scores or names"},
    {"zrangestore", -5, kWrite | kGrows, {1, 2, 1}, ZRangeStore, nullptr,
     "sorted-set", "6.2.0", "Stores the result of ZRANGE"},
    {"zrevrange", -4, kRead, {1, 1, 1}, ZRevRange, nullptr,
     "sorted-set", "1.2.0", "Reads members between two ranks, highest first"},
    {"zrangebyscore", -4, kRead, {1, 1, 1}, ZRangeByScore, nullptr,
     "sorted-set", "1.0.5", "Reads members between two scores"},
    {"zrevrangebyscore", -4, kRead, {1, 1, 1}, ZRevRangeByScore, nullptr,
     "sorted-set", "2.2.0", "Reads members between two scores, highest first"},
    {"zrangebylex", -4, kRead, {1, 1, 1}, ZRangeByLex, nullptr,
     "sorted-set", "2.8.9", "Reads members between two names"},
    {"zrevrangebylex", -4, kRead, {1, 1, 1}, ZRevRangeByLex, nullptr,
     "sorted-set", "2.8.9", "Reads members between two names, last first"},
    {"zlexcount", 4, kRead | kFast, {1, 1, 1}, ZLexCount, nullptr,
     "sorted-set", "2.8.9", "Counts the members between two names"},
    {"zpopmin", -2, kWrite | kReturnsValues | kFast, {1, 1, 1}, ZPopMin, nullptr,
     "sorted-set", "5.0.0", "Takes the lowest members out of a sorted set"},
    {"zpopmax", -2, kWrite | kReturnsValues | kFast, {1, 1, 1}, ZPopMax, nullptr,
     "sorted-set", "5.0.0", "Takes the highest members out of a sorted set"},
    {"zmpop", -4,
     kWrite | kReturnsValues | kMovableKeys | Verb::kSortedSetPop, {.count_at = 1}, ZMPop, nullptr,
     "sorted-set", "7.0.0", "Takes members from the first sorted set that has any"},
    {"bzpopmin", -3,
     kWrite | kBlocking | kFast | Verb::kSortedSetPop, {1, -2, 1}, BZPopMin, nullptr,
     "sorted-set", "5.0.0",
     "Takes the lowest member of the first sorted set that has one, or waits"},
    {"bzpopmax", -3,
     kWrite | kBlocking | kFast | Verb::kSortedSetPop, {1, -2, 1}, BZPopMax, nullptr,
     "sorted-set", "5.0.0",
     "Takes the highest member of the first sorted set that has one, or waits"},
    {"bzmpop", -5,
     kWrite | kBlocking | kMovableKeys | Verb::kSortedSetPop, {.count_at = 2}, BZMPop, nullptr,
     "sorted-set", "7.0.0", "Like ZMPOP, but waits for a member"},
    {"zscan", -3, kRead | Verb::kScanMembers, {1, 1, 1}, ZScan, nullptr,
     "sorted-set", "2.8.0", "Reads a sorted set a batch at a time"},
    {"zremrangebyrank", 4, kWrite, {1, 1, 1}, ZRemRangeByRank, nullptr,
     "sorted-set", "2.0.0", "Removes the members between two ranks"},
    {"zremrangebyscore", 4, kWrite, {1, 1, 1}, ZRemRangeByScore, nullptr,
     "sorted-set", "1.2.0", "Removes the members between two scores"},
    {"zremrangebylex", 4, kWrite, {1, 1, 1}, ZRemRangeByLex, nullptr,
     "sorted-set", "2.8.9", "Removes the members between two names"},
    {"zrandmember", -2, kRead, {1, 1, 1}, ZRandMember, nullptr,
     "sorted-set", "6.2.0", "Picks members of a sorted set at random"},
    {"zunion", -3, kRead | kMovableKeys, {.count_at = 1}, ZUnion, nullptr,
     "sorted-set", "6.2.0", "Lists the members that any of the sorted sets has"},
    {"zinter", -3, kRead | kMovableKeys, {.count_at = 1}, ZInter, nullptr,
     "sorted-set", "6.2.0", "Lists the members that all the sorted sets have"},
    {"zdiff", -3, kRead | kMovableKeys, {.count_at = 1}, ZDiff, nullptr,
     "sorted-set", "6.2.0", "Lists the members that only the first sorted set has"},
    {"zintercard", -3, kRead | kMovableKeys, {.count_at = 1}, ZInterCard, nullptr,
     "sorted-set", "7.0.0", "Counts the members that all the sorted sets have"},
    {"zunionstore", -4, kWrite | kGrows | kMovableKeys, {1, 1, 1, 2}, ZUnionStore, nullptr,
     "sorted-set", "2.0.0", "Stores the result of ZUNION"},
    {"zinterstore", -4, kWrite | kGrows | kMovableKeys, {1, 1, 1, 2}, ZInterStore, nullptr,
     "sorted-set", "2.0.0", "Stores the result of ZINTER"},
    {"zdiffstore", -4, kWrite | kGrows | kMovableKeys, {1, 1, 1, 2}, ZDiffStore, nullptr,
     "sorted-set", "6.2.0", "Stores the result of ZDIFF"},
};
// clang-format on

}  // namespace server::commands
