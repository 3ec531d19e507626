// Documentation of the commands for sorted sets and positions.
#include "server/commands/docs/command_doc.h"

namespace server::commands {
namespace {

// clang-format off
constexpr CommandDoc kSortedSetDocs[] = {
    {.name = "bzmpop", .complexity = "O(keys + count * log members)",
     .arguments = "timeout:double numkeys:integer key... where(MIN|MAX) [COUNT=count:integer]",
     .keys = {CountedKeys(2, "RW access delete")}},
    {.name = "bzpopmax", .complexity = "O(keys + log members)",
     .arguments = "key... timeout:double",
     .keys = {{.flags = "RW access delete", .index = 1, .last = -2}},
     .history = "6.0.0 Fractions of a second"},
    {.name = "bzpopmin", .complexity = "O(keys + log members)",
     .arguments = "key... timeout:double",
     .keys = {{.flags = "RW access delete", .index = 1, .last = -2}},
     .history = "6.0.0 Fractions of a second"},
    {.name = "geoadd", .complexity = "O(members given * log members)",
     .arguments = "key [condition(NX|XX)@6.2.0] [CH=change:pure-token@6.2.0] "
                  "longitude_latitude_member(longitude:double latitude:double member)...",
     .keys = {OneKey(1, "RW update")}, .history = "6.2.0 New: CH, NX, XX"},
    {.name = "geodist", .arguments = "key member1 member2 [unit(M|KM|FT|MI)]",
     .keys = {OneKey(1, "RO access")}},
    {.name = "geohash", .complexity = "O(members given)", .arguments = "key [member...]",
     .keys = {OneKey(1, "RO access")}},
    {.name = "geopos", .complexity = "O(members given)", .arguments = "key [member...]",
     .keys = {OneKey(1, "RO access")}},
    {.name = "georadius", .complexity = "O(log members + members near the area)",
     .arguments = "key longitude:double latitude:double radius:double unit(M|KM|FT|MI) "
                  "[WITHCOORD] [WITHDIST] [WITHHASH] [count(COUNT=count:integer [ANY@6.2.0])] "
                  "[order(ASC|DESC)] [store(STORE=key:key#1|STOREDIST=key:key#2)]",
     .keys = {OneKey(1, "RO access"),
              {.flags = "OW update", .index = 6, .keyword = "STORE"},
              {.flags = "OW update", .index = 6, .keyword = "STOREDIST"}},
     .history = "6.2.0 New: ANY; 7.0.0 Units in capitals", .deprecated_since = "6.2.0",
     .replaced_by = "GEOSEARCH BYRADIUS"},
    {.name = "georadius_ro", .complexity = "O(log members + members near the area)",
     .arguments = "key longitude:double latitude:double radius:double unit(M|KM|FT|MI) "
                  "[WITHCOORD] [WITHDIST] [WITHHASH] [count(COUNT=count:integer [ANY@6.2.0])] "
                  "[order(ASC|DESC)]", .keys = {OneKey(1, "RO access")},
     .history = "6.2.0 New: ANY; 7.0.0 Units in capitals", .deprecated_since = "6.2.0",
     .replaced_by = "GEOSEARCH BYRADIUS"},
    {.name = "georadiusbymember", .complexity = "O(log members + members near the area)",
     .arguments = "key member radius:double unit(M|KM|FT|MI) [WITHCOORD] [WITHDIST] [WITHHASH] "
                  "[count(COUNT=count:integer [ANY])] [order(ASC|DESC)] "
                  "[store(STORE=key:key#1|STOREDIST=key:key#2)]",
     .keys = {OneKey(1, "RO access"),
              {.flags = "OW update", .index = 5, .keyword = "STORE"},
              {.flags = "OW update", .index = 5, .keyword = "STOREDIST"}},
     .history = "6.2.0 New: ANY; 7.0.0 Units in capitals", .deprecated_since = "6.2.0",
     .replaced_by = "GEOSEARCH BYRADIUS FROMMEMBER"},
    {.name = "georadiusbymember_ro", .complexity = "O(log members + members near the area)",
     .arguments = "key member radius:double unit(M|KM|FT|MI) [WITHCOORD] [WITHDIST] [WITHHASH] "
                  "[count(COUNT=count:integer [ANY])] [order(ASC|DESC)]",
     .keys = {OneKey(1, "RO access")}, .history = "6.2.0 New: ANY; 7.0.0 Units in capitals",
     .deprecated_since = "6.2.0", .replaced_by = "GEOSEARCH BYRADIUS FROMMEMBER"},
    {.name = "geosearch", .complexity = "O(log members + members near the area)",
     .arguments = "key [from(FROMMEMBER=member|FROMLONLAT=longitude_latitude(longitude:double "
                  "latitude:double))] by(circle(BYRADIUS=radius:double unit(M|KM|FT|MI))|"
                  "box(BYBOX=width:double height:double unit(M|KM|FT|MI))|"
                  "polygon(BYPOLYGON=num-vertices:integer vertices(longitude:double "
                  "latitude:double)...)) [order(ASC|DESC)] "
                  "[count(COUNT=count:integer [ANY])] [WITHCOORD] [WITHDIST] [WITHHASH]",
     .keys = {OneKey(1, "RO access")}, .history = "7.0.0 Units in capitals"},
    {.name = "geosearchstore", .complexity = "O(log members + members near the area)",
     .arguments = "destination:key source:key#1 [from(FROMMEMBER=member|"
                  "FROMLONLAT=longitude_latitude(longitude:double latitude:double))] "
                  "by(circle(BYRADIUS=radius:double unit(M|KM|FT|MI))|box(BYBOX=width:double "
                  "height:double unit(M|KM|FT|MI))|polygon(BYPOLYGON=num-vertices:integer "
                  "vertices(longitude:double latitude:double)...)) [order(ASC|DESC)] "
                  "[count(COUNT=count:integer [ANY])] [STOREDIST]",
     .keys = {OneKey(1, "OW update"), OneKey(2, "RO access")},
     .history = "7.0.0 Units in capitals"},
    {.name = "zadd", .complexity = "O(members given * log members)",
     .arguments = "key [condition(NX|XX)@3.0.2] [comparison(GT|LT)@6.2.0] "
                  "[CH=change:pure-token@3.0.2] [INCR=increment:pure-token@3.0.2] "
                  "score_member(score:double member)...", .keys = {OneKey(1, "RW update")},
     .history = "2.4.0 Several members; 3.0.2 New: XX, NX, CH, INCR; 6.2.0 New: GT, LT"},
    {.name = "zcard", .arguments = "key", .keys = {OneKey(1, "RO")}},
    {.name = "zcount", .complexity = "O(log members)", .arguments = "key min:double max:double",
     .keys = {OneKey(1, "RO access")}},
    {.name = "zdiff", .complexity = "O(members of all sets + result * log result)",
     .arguments = "numkeys:integer key... [WITHSCORES]", .keys = {CountedKeys(1, "RO access")}},
    {.name = "zdiffstore", .complexity = "O(members of all sets + result * log result)",
     .arguments = "destination:key numkeys:integer key:key#1...",
     .keys = {OneKey(1, "OW update"), CountedKeys(2, "RO access")}},
    {.name = "zincrby", .complexity = "O(log members)",
     .arguments = "key increment:integer member", .keys = {OneKey(1, "RW access update")}},
    {.name = "zinter", .complexity = "O(sets * smallest set + result * log result)",
     .arguments = "numkeys:integer key... [WEIGHTS=weight:integer...] [AGGREGATE=aggregate(SUM|"
                  "MIN|MAX|COUNT@8.8.0)] [WITHSCORES]", .keys = {CountedKeys(1, "RO access")},
     .history = "8.8.0 New: COUNT"},
    {.name = "zintercard", .complexity = "O(sets * members of the smallest)",
     .arguments = "numkeys:integer key... [LIMIT=limit:integer]",
     .keys = {CountedKeys(1, "RO access")}},
    {.name = "zinterstore", .complexity = "O(sets * smallest set + result * log result)",
     .arguments = "destination:key numkeys:integer key:key#1... [WEIGHTS=weight:integer...] "
                  "[AGGREGATE=aggregate(SUM|MIN|MAX|COUNT@8.8.0)]",
     .keys = {OneKey(1, "OW update"), CountedKeys(2, "RO access")}, .history = "8.8.0 New: COUNT"},
    {.name = "zlexcount", .complexity = "O(log members)", .arguments = "key min max",
     .keys = {OneKey(1, "RO access")}},
    {.name = "zmpop", .complexity = "O(keys + count * log members)",
     .arguments = "numkeys:integer key... where(MIN|MAX) [COUNT=count:integer]",
     .keys = {CountedKeys(1, "RW access delete")}},
    {.name = "zmscore", .complexity = "O(members given)", .arguments = "key member...",
     .keys = {OneKey(1, "RO access")}},
    {.name = "zpopmax", .complexity = "O(count * log members)", .arguments = "key [count:integer]",
     .keys = {OneKey(1, "RW access delete")}},
    {.name = "zpopmin", .complexity = "O(count * log members)", .arguments = "key [count:integer]",
     .keys = {OneKey(1, "RW access delete")}},
    {.name = "zrandmember", .complexity = "O(count * log members)",
     .arguments = "key [options(count:integer [WITHSCORES])]", .keys = {OneKey(1, "RO access")},
     .tips = "nondeterministic_output"},
    {.name = "zrange", .complexity = "O(log members + members in range)",
     .arguments = "key start stop [sortby(BYSCORE|BYLEX)@6.2.0] [REV@6.2.0] "
                  "[LIMIT=offset_count(offset:integer count:integer)@6.2.0] [WITHSCORES]",
     .keys = {OneKey(1, "RO access")}, .history = "6.2.0 New: REV, BYSCORE, BYLEX, LIMIT"},
    {.name = "zrangebylex", .complexity = "O(log members + members in range)",
     .arguments = "key min max [LIMIT=offset_count(offset:integer count:integer)]",
     .keys = {OneKey(1, "RO access")}, .deprecated_since = "6.2.0", .replaced_by = "ZRANGE BYLEX"},
    {.name = "zrangebyscore", .complexity = "O(log members + members in range)",
     .arguments = "key min:double max:double [WITHSCORES@2.0.0] "
                  "[LIMIT=offset_count(offset:integer count:integer)]",
     .keys = {OneKey(1, "RO access")}, .history = "2.0.0 New: WITHSCORES",
     .deprecated_since = "6.2.0", .replaced_by = "ZRANGE BYSCORE"},
    {.name = "zrangestore", .complexity = "O(members in range * log members)",
     .arguments = "dst:key src:key#1 min max [sortby(BYSCORE|BYLEX)] [REV] "
                  "[LIMIT=offset_count(offset:integer count:integer)]",
     .keys = {OneKey(1, "OW update"), OneKey(2, "RO access")}},
    {.name = "zrank", .complexity = "O(log members)", .arguments = "key member [WITHSCORE]",
     .keys = {OneKey(1, "RO access")}, .history = "7.2.0 New: WITHSCORE"},
    {.name = "zrem", .complexity = "O(members given * log members)", .arguments = "key member...",
     .keys = {OneKey(1, "RW delete")}, .history = "2.4.0 Several members"},
    {.name = "zremrangebylex", .complexity = "O(members in range * log members)",
     .arguments = "key min max", .keys = {OneKey(1, "RW delete")}},
    {.name = "zremrangebyrank", .complexity = "O(members in range * log members)",
     .arguments = "key start:integer stop:integer", .keys = {OneKey(1, "RW delete")}},
    {.name = "zremrangebyscore", .complexity = "O(members in range * log members)",
     .arguments = "key min:double max:double", .keys = {OneKey(1, "RW delete")}},
    {.name = "zrevrange", .complexity = "O(log members + members in range)",
     .arguments = "key start:integer stop:integer [WITHSCORES]", .keys = {OneKey(1, "RO access")},
     .deprecated_since = "6.2.0", .replaced_by = "ZRANGE REV"},
    {.name = "zrevrangebylex", .complexity = "O(log members + members in range)",
     .arguments = "key max min [LIMIT=offset_count(offset:integer count:integer)]",
     .keys = {OneKey(1, "RO access")}, .deprecated_since = "6.2.0",
     .replaced_by = "ZRANGE REV BYLEX"},
    {.name = "zrevrangebyscore", .complexity = "O(log members + members in range)",
     .arguments = "key max:double min:double [WITHSCORES] [LIMIT=offset_count(offset:integer "
                  "count:integer)]", .keys = {OneKey(1, "RO access")},
     .history = "2.1.6 Open intervals", .deprecated_since = "6.2.0",
     .replaced_by = "ZRANGE REV BYSCORE"},
    {.name = "zrevrank", .complexity = "O(log members)", .arguments = "key member [WITHSCORE]",
     .keys = {OneKey(1, "RO access")}, .history = "7.2.0 New: WITHSCORE"},
    {.name = "zscan", .complexity = "O(count)",
     .arguments = "key cursor:integer [MATCH=pattern:pattern] [COUNT=count:integer] [NOSCORES]",
     .keys = {OneKey(1, "RO access")}, .tips = "nondeterministic_output"},
    {.name = "zscore", .arguments = "key member", .keys = {OneKey(1, "RO access")}},
    {.name = "zunion", .complexity = "O(members of all sets + result * log result)",
     .arguments = "numkeys:integer key... [WEIGHTS=weight:integer...] [AGGREGATE=aggregate(SUM|"
                  "MIN|MAX|COUNT@8.8.0)] [WITHSCORES]", .keys = {CountedKeys(1, "RO access")},
     .history = "8.8.0 New: COUNT"},
    {.name = "zunionstore", .complexity = "O(members of all sets + result * log result)",
     .arguments = "destination:key numkeys:integer key:key#1... [WEIGHTS=weight:integer...] "
                  "[AGGREGATE=aggregate(SUM|MIN|MAX|COUNT@8.8.0)]",
     .keys = {OneKey(1, "OW update"), CountedKeys(2, "RO access")}, .history = "8.8.0 New: COUNT"},
};
// clang-format on

}  // namespace

std::span<const CommandDoc> SortedSetDocs() { return kSortedSetDocs; }

}  // namespace server::commands
