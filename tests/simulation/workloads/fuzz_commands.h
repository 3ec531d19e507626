// The commands that the session fuzzer sends.
#pragma once

#include <string_view>

namespace sim {

// In `text`, ';' separates commands and '_' stands for a space within a word. The word K stands for
// a key, C for a client id, N for a number that rises with each command, and B for a large value.
// P is a key that only this client uses.
struct FuzzCommand {
  std::string_view text;
  // The possible first bytes of each reply, besides those of errors and QUEUED. Empty if the number
  // of replies is unknown from this command on.
  std::string_view types;
};

inline constexpr FuzzCommand kFuzzCommands[] = {
    {"ECHO N", "$"},
    {"GETSET P N", "$_"},
    {"GETSET P N;ECHO N;GETSET P N", "$_"},
    {"ECHO B", "$"},
    {"PING", "+"},
    {"SET K 1", "+"},
    {"SET K 1 PX 50", "+"},
    {"GET K", "$_"},
    {"INCR K", ":"},
    {"DEL K K", ":"},
    {"MGET K K K", "*"},
    {"MSET K 1 K 2", "+"},
    {"MSET K 1 K", "-"},
    {"RPUSH K x y", ":"},
    {"BLPOP K K 0.2", "*_"},
    {"BLMOVE K K LEFT RIGHT 0.1", "$*_"},
    {"XADD K * f v", "$"},
    {"WAIT 1 100", ":"},
    {"DBSIZE", ":"},
    {"KEYS fuzz:*", "*"},
    {"SCAN 0", "*"},
    {"SELECT 1", "+"},
    {"SELECT 0", "+"},
    {"MIGRATE nowhere 1 K 0 10", "+"},
    {"MULTI", "+"},
    {"EXEC", "*_"},
    {"MULTI;GETSET P N;EXEC", "+*_$"},
    {"MULTI;HELLO 3;INCR K;INFO;EXEC", "+*_%:$="},
    {"DISCARD", "+"},
    {"WATCH K", "+"},
    {"WATCH K K", "+"},
    {"UNWATCH", "+"},
    {"EVAL return_redis.call('incr',KEYS[1]) 1 K", ":"},
    {"EVAL return_redis.call('get',ARGV[1]) 0 K", "$_"},
    {"EVAL return_{redis.call('publish','fuzz:{a}','x'),redis.call('ping')} 0", "*"},
    {"SCRIPT LOAD return_1", "$"},
    {"PUBLISH K x", ":"},
    {"SPUBLISH K x", ":"},
    {"HELLO 3", "%"},
    {"HELLO 2", "*"},
    {"RESET", "+"},
    {"QUIT", "+"},
    {"READONLY", "+"},
    {"INFO", "$="},
    {"SLOWLOG LEN", ":"},
    {"CLUSTER COUNTKEYSINSLOT 1", ":"},
    {"CLIENT LIST", "$="},
    {"CLIENT TRACKING ON", "+"},
    {"CLIENT TRACKING OFF", "+"},
    {"CLIENT CACHING YES", "+"},
    {"NOSUCH K", "-"},
    {"CLIENT NOSUCH", "-"},
    {"GET", "-"},
    {"SUBSCRIBE K K", ""},
    {"PSUBSCRIBE fuzz:*", ""},
    {"SSUBSCRIBE K", ""},
    {"UNSUBSCRIBE", ""},
    {"PUNSUBSCRIBE;SUNSUBSCRIBE", ""},
    {"CLIENT REPLY OFF", ""},
    {"CLIENT REPLY SKIP", ""},
    {"CLIENT REPLY ON", "+"},
};

// These disturb other clients, or wait until they are unblocked.
inline constexpr FuzzCommand kIntrusiveCommands[] = {
    {"SET K B", "+"},
    {"BLPOP K 0", "*_"},
    {"XREAD BLOCK 0 STREAMS K $", "*%_"},
    {"WAIT 2 0", ":"},
    {"FLUSHALL", "+"},
    {"SWAPDB 0 1", "+"},
    {"SCRIPT FLUSH", "+"},
    {"FUNCTION FLUSH", "+"},
    {"PUBLISH K B", ":"},
    {"SAVE", "+"},
    {"CLIENT KILL ID C SKIPME no", ":"},
    {"CLIENT UNBLOCK C", ":"},
    {"CLIENT UNBLOCK C ERROR", ":"},
    {"CLIENT PAUSE 100", "+"},
    {"CLIENT PAUSE 300 WRITE", "+"},
    {"CLIENT UNPAUSE", "+"},
    {"CLIENT TRACKING ON BCAST", "+"},
    {"CLIENT TRACKING ON OPTIN REDIRECT C", "+"},
    {"CONFIG SET timeout 1", "+"},
    {"CONFIG SET slowlog-log-slower-than 0", "+"},
    {"CONFIG SET client-output-buffer-limit normal_50000_100_1_pubsub_30000_0_0", "+"},
    {"ACL SETUSER u on >p ~* &* +@all;AUTH u p", "+"},
    {"ACL SETUSER u resetkeys ~fuzz:{a} resetchannels -echo", "+"},
    {"ACL DELUSER u", ":"},
    {"ACL SETUSER default >p", "+"},
    {"ACL SETUSER default nopass", "+"},
    {"AUTH u p", "+"},
    {"AUTH p", "+"},
    {"MONITOR", ""},
};

}  // namespace sim
