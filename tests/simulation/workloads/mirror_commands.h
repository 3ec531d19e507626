// The commands of the workload `mirror`. Their replies depend on neither time nor chance.
//
// A semicolon separates commands. A leading ~ marks a reply whose order is open. These stand for:
//   %  a key of the type      ^  a short word                    &  a number that only rises
//   ?  a digit                !  a word that is sometimes large  `  one of the client's databases
#pragma once

#include <array>
#include <string_view>

namespace sim {

struct MirroredType {
  std::string_view name;
  std::string_view fill;  // Commands that create a key, or add to it.
  std::string_view read;  // Together they show the whole value.
  std::string_view others;
};

inline constexpr std::string_view kMirroredForAllTypes =
    "RENAME % %;RENAMENX % %;COPY % %;COPY % % REPLACE;COPY % % DB ` REPLACE;MOVE % `;DEL % %;"
    "UNLINK %;EXISTS % % %;TOUCH % %;TYPE %;PEXPIREAT % 190000000000?;PEXPIREAT % 190000000000? GT;"
    "PEXPIREAT % 1;PERSIST %;PEXPIRETIME %;LLEN %;CACHE.TAG % mirror-^;~CACHE.TAGS %";

inline constexpr std::array kMirroredTypes = {
    MirroredType{
        "string", "SET % !;MSET % ? % ^ % ?;APPEND % ?;INCRBY % ?", "GET %",
        "MGET % % %;MSETNX % ^ % ^;MSETEX 2 % ^ % ? NX PXAT 190000000000?;SET % ^ NX GET;"
        "SET % ? KEEPTTL;SET % ^ IFEQ ?;GETDEL %;GETEX % PXAT 190000000000?;GETRANGE % ? -?;"
        "SETRANGE % ? ^;INCRBYFLOAT % 0.?;STRLEN %;DELEX % IFEQ ?;DIGEST %"},
    MirroredType{
        "hash", "HSET % ^ ! ^ ?;HSETEX % PXAT 190000000000? FIELDS 2 ^ ? ^ ^",
        "~HGETALL %;HPEXPIRETIME % FIELDS 6 a b c d e f",
        "HDEL % ^ ^;HINCRBY % ^ ?;HINCRBYFLOAT % ^ 0.?;HSETNX % ^ ^;HMGET % ^ ^;HLEN %;~HKEYS %;"
        "HPEXPIREAT % 190000000000? FIELDS 2 ^ ^;HPEXPIREAT % 1 FIELDS 1 ^;HPERSIST % FIELDS 1 ^;"
        "HGETDEL % FIELDS 1 ^;HGETEX % PXAT 190000000000? FIELDS 1 ^"},
    MirroredType{
        "list", "RPUSH % ^ ! ^;LPUSH % ^ ?", "LRANGE % 0 -1",
        "LPOP %;RPOP % 2;LMOVE % % LEFT RIGHT;RPOPLPUSH % %;LMPOP 2 % % LEFT COUNT 2;"
        "BLPOP % % 0.01;BLMOVE % % RIGHT LEFT 0.01;BLMPOP 0.01 2 % % RIGHT;LINSERT % BEFORE ^ ^;"
        "LSET % ? ^;LREM % -1 ^;LTRIM % 1 ?;LPOS % ^;SORT % ALPHA STORE %;SORT_RO % ALPHA DESC"},
    MirroredType{
        "set", "SADD % ^ ^ !;SADD % ? ? ?", "~SMEMBERS %",
        "SREM % ^ ?;SMOVE % % ^;~SUNION % %;~SINTER % %;~SDIFF % %;SUNIONSTORE % % %;"
        "SINTERSTORE % % %;SDIFFSTORE % % %;SINTERCARD 2 % %;SMISMEMBER % ^ ?;~SPOP % 1000"},
    MirroredType{
        "zset", "ZADD % ? ^ ?.5 !;ZINCRBY % ? ^", "ZRANGE % 0 -1 WITHSCORES",
        "ZADD % GT CH ? ^;ZREM % ^;ZPOPMIN %;ZMPOP 2 % % MAX COUNT 2;BZPOPMAX % % 0.01;ZRANK % ^;"
        "ZUNIONSTORE % 2 % % WEIGHTS 1 ?;ZINTERSTORE % 2 % % AGGREGATE MAX;ZDIFFSTORE % 2 % %;"
        "ZUNION 2 % % WITHSCORES;ZINTERCARD 2 % %;ZRANGESTORE % % 0 ?;ZREMRANGEBYSCORE % ? ?"},
    MirroredType{
        "stream", "XADD % &-* ^ !;XADD % MAXLEN ? &-1 ^ ^;XGROUP CREATE % g 0 MKSTREAM",
        "XRANGE % - +;XPENDING % g;XINFO GROUPS %",
        "XREAD COUNT 2 STREAMS % % 0 0;XREADGROUP GROUP g ^ COUNT 2 STREAMS % % > >;XLEN %;"
        "XREADGROUP GROUP g ^ STREAMS % >;XREADGROUP GROUP g ^ STREAMS % 0;XACK % g ?-0 ?-1 1?-0;"
        "XDEL % ?-0 1?-1;XAUTOCLAIM % g ^ 0 0 COUNT 2;XTRIM % MAXLEN ?;XSETID % &-0;"
        "XGROUP DELCONSUMER % g ^;XGROUP SETID % g ?;XACKDEL % g IDS 2 ?-0 ?-1"},
    MirroredType{"bitmap", "SETBIT % 1?? 1;BITFIELD % INCRBY u8 1? 1?", "GET %",
                 "BITOP XOR % % %;BITOP AND % % %;BITOP NOT % %;BITCOUNT %;BITPOS % 1;LCS % % LEN"},
    MirroredType{"hyperloglog", "PFADD % ^ & &", "PFCOUNT %", "PFMERGE % % %;PFCOUNT % %"},
    MirroredType{
        "geo", "GEOADD % ?.??& ?.?? ^ ?.??& ?.?? ^", "ZRANGE % 0 -1 WITHSCORES",
        "GEODIST % ^ ^;GEOPOS % ^;~GEOSEARCH % FROMLONLAT ? ? BYRADIUS 500 km WITHDIST;"
        "GEOSEARCHSTORE % % FROMLONLAT ? ? BYBOX 900 900 km;GEORADIUS % ? ? 600 km STORE %"},
    MirroredType{
        "json", R"(JSON.SET % $ {"n":?,"s":"!","l":[?,true]};JSON.MSET % $ {"n":?.5} % $ {"l":[]})",
        "JSON.GET %",
        R"(JSON.SET % $.^ ?;JSON.NUMINCRBY % $.n ?;JSON.STRAPPEND % $.s "^";JSON.MGET % % $.n;)"
        R"(JSON.ARRAPPEND % $.l ?;JSON.ARRPOP % $.l;JSON.MERGE % $ {"^":null,"o":{"^":?}};)"
        "JSON.DEL % $..^;JSON.TOGGLE % $.l[*];JSON.CLEAR % $.l;JSON.MSET % $.n ? % $.^ ?"},
    MirroredType{"vectorset", "VADD % VALUES 3 ? ? 1 ^",
                 "VRANGE % - +;VEMB % a;VEMB % b;VGETATTR % a",
                 R"(VREM % ^;VCARD %;VEMB % ^;VSETATTR % ^ {"n":?};VGETATTR % ^;)"
                 "~VSIM % VALUES 3 ? ? 1 TRUTH;~VSIM % VALUES 3 ? ? 1 TRUTH FILTER .n>?"},
    MirroredType{"bloom", "BF.INSERT % CAPACITY 4 ITEMS ^ &", "BF.MEXISTS % a b c d e f;BF.CARD %",
                 "BF.MADD % ^ ?;BF.EXISTS % ?;BF.INFO % FILTERS"},
    MirroredType{"cuckoo", "CF.INSERT % CAPACITY 8 ITEMS ^ &", "CF.MEXISTS % a b c d e f",
                 "CF.DEL % ^;CF.COUNT % ^;CF.INSERTNX % NOCREATE ITEMS ^"},
    MirroredType{"cms", "CMS.INITBYDIM % 8 2;CMS.INCRBY % ^ 1?", "CMS.QUERY % a b c d e f",
                 "CMS.MERGE % 2 % %;CMS.INFO %"},
    MirroredType{"topk", "TOPK.RESERVE % 2 4 2 0.9;TOPK.ADD % ^ ^ ^", "TOPK.LIST % WITHCOUNT",
                 "TOPK.INCRBY % ^ 1?;TOPK.COUNT % ^"},
    MirroredType{"tdigest", "TDIGEST.CREATE % COMPRESSION 10;TDIGEST.ADD % ? 1? ?.?",
                 "TDIGEST.QUANTILE % 0 0.3 0.5 1",
                 "TDIGEST.MERGE % 2 % %;TDIGEST.RANK % ?;TDIGEST.RESET %"},
    MirroredType{"suggestions", "FT.SUGADD % s^ 1? PAYLOAD &", "FT.SUGGET % s MAX 9 WITHPAYLOADS",
                 "FT.SUGADD % s^ ? INCR;FT.SUGDEL % s^;FT.SUGGET % ^ FUZZY WITHSCORES;FT.SUGLEN %"},
};

}  // namespace sim
