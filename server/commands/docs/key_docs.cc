// Documentation of the commands for keys, strings, bitmaps and HyperLogLogs.
#include "server/commands/docs/command_doc.h"

namespace server::commands {
namespace {

// clang-format off
constexpr CommandDoc kKeyDocs[] = {
    {.name = "append", .complexity = "O(bytes)", .arguments = "key value",
     .keys = {OneKey(1, "RW insert")}},
    {.name = "bitcount", .complexity = "O(bytes)",
     .arguments = "key [index(start:integer end:integer [index_unit(BYTE|BIT)@7.0.0])]",
     .keys = {OneKey(1, "RO access")}, .history = "7.0.0 New: BYTE|BIT"},
    {.name = "bitfield", .complexity = "O(operations)",
     .arguments = "key [operation(GET=encoding_offset(encoding offset:integer)|"
                  "write([OVERFLOW=wrap_sat_fail(WRAP|SAT|FAIL)] "
                  "write_operation(SET=encoding_offset_value(encoding offset:integer "
                  "value:integer)|INCRBY=encoding_offset_increment(encoding offset:integer "
                  "increment:integer))))...]",
     .keys = {OneKey(1, "RW access update variable_flags")}},
    {.name = "bitfield_ro", .complexity = "O(operations)",
     .arguments = "key [GET=encoding_offset(encoding offset:integer)...+]",
     .keys = {OneKey(1, "RO access")}},
    {.name = "bitop", .complexity = "O(bytes of all strings)",
     .arguments = "operation(AND|OR|XOR|NOT|DIFF|DIFF1|ANDOR|ONE) destkey:key key:key#1...",
     .keys = {OneKey(2, "OW update"), KeysFrom(3, "RO access")}},
    {.name = "bitpos", .complexity = "O(bytes)",
     .arguments = "key bit:integer [index(start:integer [end_index(end:integer [index_unit(BYTE|"
                  "BIT)@7.0.0])])]", .keys = {OneKey(1, "RO access")},
     .history = "7.0.0 New: BYTE|BIT"},
    {.name = "cache.get",
     .arguments = "key [LEASE=lease-ms:integer] [WAIT=wait-ms:integer] [EARLY=early-ms:integer] "
                  "[NOSTALE]",
     .keys = {OneKey(1, "RW access update")}},
    {.name = "cache.hide", .arguments = "key note", .keys = {OneKey(1, "RW update")}},
    {.name = "cache.fence", .arguments = "tag"},
    {.name = "cache.invalidate", .complexity = "O(keys of the tag), in steps",
     .arguments = "tag [STALE=stale-ms:integer]"},
    {.name = "cache.moved", .arguments = "key note", .keys = {OneKey(1, "RW update")}},
    {.name = "cache.note", .arguments = "key note", .keys = {OneKey(1, "RW update")}},
    {.name = "cache.renew", .arguments = "key token milliseconds:integer",
     .keys = {OneKey(1, "RW update")}},
    {.name = "cache.set", .complexity = "O(tags)",
     .arguments = "key value [LEASE=token] [expiration(EX=seconds:integer|PX=milliseconds:integer|"
                  "EXAT=unix-time-seconds:unix-time|PXAT=unix-time-milliseconds:unix-time)] "
                  "[STALE=stale-ms:integer] [TAGS=tags(numtags:integer tag...)]",
     .keys = {OneKey(1, "RW update")}},
    {.name = "cache.tag", .complexity = "O(tags)", .arguments = "key tag...",
     .keys = {OneKey(1, "RW update")}},
    {.name = "cache.tags", .complexity = "O(tags)", .arguments = "key",
     .keys = {OneKey(1, "RO access")}},
    {.name = "copy", .complexity = "O(size of the value)",
     .arguments = "source:key destination:key#1 [DB=destination-db:integer] [REPLACE]",
     .keys = {OneKey(1, "RO access"), OneKey(2, "OW update")}},
    {.name = "decr", .arguments = "key", .keys = {OneKey(1, "RW access update")}},
    {.name = "decrby", .arguments = "key decrement:integer",
     .keys = {OneKey(1, "RW access update")}},
    {.name = "del", .complexity = "O(keys)", .arguments = "key...",
     .keys = {KeysFrom(1, "RM delete")},
     .tips = "request_policy:multi_shard response_policy:agg_sum"},
    {.name = "delex", .complexity = "O(bytes)",
     .arguments = "key [condition(IFEQ=value|IFNE=value|IFDEQ=digest:integer|"
                  "IFDNE=digest:integer)]", .keys = {OneKey(1, "RW delete variable_flags")}},
    {.name = "delifeq", .complexity = "O(bytes)", .arguments = "key value",
     .keys = {OneKey(1, "RM delete")}},
    {.name = "digest", .complexity = "O(bytes)", .arguments = "key",
     .keys = {OneKey(1, "RO access")}},
    {.name = "documents.change", .complexity = "O(definitions)"},
    {.name = "documents.read", .complexity = "O(definitions)"},
    {.name = "documents.restore", .complexity = "O(definitions)"},
    {.name = "dump", .complexity = "O(size of the value)", .arguments = "key",
     .keys = {OneKey(1, "RO access")}, .tips = "nondeterministic_output"},
    {.name = "exists", .complexity = "O(keys)", .arguments = "key...", .keys = {KeysFrom(1, "RO")},
     .tips = "request_policy:multi_shard response_policy:agg_sum", .history = "3.0.3 Several keys"},
    {.name = "expire", .arguments = "key seconds:integer [condition(NX|XX|GT|LT)@7.0.0]",
     .keys = {OneKey(1, "RW update")}, .history = "7.0.0 New: NX, XX, GT, LT"},
    {.name = "expireat",
     .arguments = "key unix-time-seconds:unix-time [condition(NX|XX|GT|LT)@7.0.0]",
     .keys = {OneKey(1, "RW update")}, .history = "7.0.0 New: NX, XX, GT, LT"},
    {.name = "expiretime", .arguments = "key", .keys = {OneKey(1, "RO access")}},
    {.name = "get", .arguments = "key", .keys = {OneKey(1, "RO access")}},
    {.name = "getbit", .arguments = "key offset:integer", .keys = {OneKey(1, "RO access")}},
    {.name = "getdel", .arguments = "key", .keys = {OneKey(1, "RW access delete")}},
    {.name = "getex",
     .arguments = "key [expiration(EX=seconds:integer|PX=milliseconds:integer|"
                  "EXAT=unix-time-seconds:unix-time|PXAT=unix-time-milliseconds:unix-time|"
                  "PERSIST)]", .keys = {OneKey(1, "RW access update")}},
    {.name = "getrange", .complexity = "O(bytes returned)",
     .arguments = "key start:integer end:integer", .keys = {OneKey(1, "RO access")}},
    {.name = "getset", .arguments = "key value", .keys = {OneKey(1, "RW access update")},
     .deprecated_since = "6.2.0", .replaced_by = "SET GET"},
    {.name = "http.delete"},
    {.name = "http.get"},
    {.name = "http.lease"},
    {.name = "http.put"},
    {.name = "http.store"},
    {.name = "incr", .arguments = "key", .keys = {OneKey(1, "RW access update")}},
    {.name = "incrby", .arguments = "key increment:integer",
     .keys = {OneKey(1, "RW access update")}},
    {.name = "incrbyfloat", .arguments = "key increment:double",
     .keys = {OneKey(1, "RW access update")}},
    {.name = "increx",
     .arguments = "key [increment(BYFLOAT=float:double|BYINT=integer:integer)] [SATURATE] "
                  "[LBOUND=lowerbound] [UBOUND=upperbound] [expiration(EX=seconds:integer|"
                  "PX=milliseconds:integer|EXAT=unix-time-seconds:unix-time|"
                  "PXAT=unix-time-milliseconds:unix-time|PERSIST)] [ENX]",
     .keys = {OneKey(1, "RW access update")}},
    {.name = "keys", .complexity = "O(keys in the database)", .arguments = "pattern:pattern",
     .tips = "request_policy:all_shards nondeterministic_output_order"},
    {.name = "lcs", .complexity = "O(length of key1 * length of key2)",
     .arguments = "key1:key key2:key [LEN] [IDX] [MINMATCHLEN=len:integer] [WITHMATCHLEN]",
     .keys = {{.flags = "RO access", .index = 1, .last = 1}}},
    {.name = "mget", .complexity = "O(keys)", .arguments = "key...",
     .keys = {KeysFrom(1, "RO access")}, .tips = "request_policy:multi_shard"},
    {.name = "migrate", .complexity = "O(size of the values)",
     .arguments = "host port:integer key_or_empty_string(key|=empty_string:pure-token) "
                  "destination-db:integer timeout:integer [COPY@3.0.0] [REPLACE@3.0.0] "
                  "[authentication(AUTH=password@4.0.7|AUTH2=username_password(username "
                  "password)@6.0.0)] [KEYS=key:key#1...@3.0.6]",
     .keys = {OneKey(3, "RW access delete"),
              {.flags = "RW access delete incomplete", .index = -2, .keyword = "KEYS", .last = -1}},
     .tips = "nondeterministic_output",
     .history = "3.0.0 New: COPY, REPLACE; 3.0.6 New: KEYS; 4.0.7 New: AUTH; 6.0.0 New: AUTH2"},
    {.name = "move", .arguments = "key db:integer", .keys = {OneKey(1, "RW access update")}},
    {.name = "mset", .complexity = "O(keys)", .arguments = "key_value(key value)...",
     .keys = {{.flags = "OW update", .index = 1, .last = -1, .step = 2}},
     .tips = "request_policy:multi_shard response_policy:all_succeeded"},
    {.name = "msetex", .complexity = "O(keys)",
     .arguments = "numkeys:integer data(key value)... [condition(NX|XX)] "
                  "[expiration(EX=seconds:integer|PX=milliseconds:integer|"
                  "EXAT=unix-time-seconds:unix-time|PXAT=unix-time-milliseconds:unix-time|"
                  "KEEPTTL)]",
     .keys = {{.flags = "OW update", .index = 1, .step = 2, .kind = KeyDoc::Kind::kCounted}},
     .tips = "request_policy:multi_shard response_policy:all_succeeded"},
    {.name = "msetnx", .complexity = "O(keys)", .arguments = "key_value(key value)...",
     .keys = {{.flags = "OW insert", .index = 1, .last = -1, .step = 2}}},
    {.name = "object", .complexity = "O(work of the subcommand)"},
    {.name = "object|encoding", .arguments = "key", .keys = {OneKey(2, "RO")},
     .tips = "nondeterministic_output"},
    {.name = "object|freq", .arguments = "key", .keys = {OneKey(2, "RO")},
     .tips = "nondeterministic_output"},
    {.name = "object|help"},
    {.name = "object|idletime", .arguments = "key", .keys = {OneKey(2, "RO")},
     .tips = "nondeterministic_output"},
    {.name = "object|refcount", .arguments = "key", .keys = {OneKey(2, "RO")},
     .tips = "nondeterministic_output"},
    {.name = "persist", .arguments = "key", .keys = {OneKey(1, "RW update")}},
    {.name = "pexpire", .arguments = "key milliseconds:integer [condition(NX|XX|GT|LT)@7.0.0]",
     .keys = {OneKey(1, "RW update")}, .history = "7.0.0 New: NX, XX, GT, LT"},
    {.name = "pexpireat",
     .arguments = "key unix-time-milliseconds:unix-time [condition(NX|XX|GT|LT)@7.0.0]",
     .keys = {OneKey(1, "RW update")}, .history = "7.0.0 New: NX, XX, GT, LT"},
    {.name = "pexpiretime", .arguments = "key", .keys = {OneKey(1, "RO access")}},
    {.name = "pfadd", .complexity = "O(elements given)", .arguments = "key [element...]",
     .keys = {OneKey(1, "RW insert")}},
    {.name = "pfcount", .complexity = "O(keys)", .arguments = "key...",
     .keys = {KeysFrom(1, "RW access")}},
    {.name = "pfdebug", .arguments = "subcommand key", .keys = {OneKey(2, "RW access")},
     .is_system = true},
    {.name = "pfmerge", .complexity = "O(keys)", .arguments = "destkey:key [sourcekey:key#1...]",
     .keys = {OneKey(1, "RW access insert"), KeysFrom(2, "RO access")}},
    {.name = "pfselftest", .is_system = true},
    {.name = "psetex", .arguments = "key milliseconds:integer value",
     .keys = {OneKey(1, "OW update")}, .deprecated_since = "2.6.12", .replaced_by = "SET PX"},
    {.name = "pttl", .arguments = "key", .keys = {OneKey(1, "RO access")},
     .tips = "nondeterministic_output", .history = "2.8.0 -2 for a missing key"},
    {.name = "randomkey", .complexity = "O(partitions)",
     .tips = "request_policy:all_shards response_policy:special nondeterministic_output"},
    {.name = "rename", .arguments = "key newkey:key#1",
     .keys = {OneKey(1, "RW access delete"), OneKey(2, "OW update")}},
    {.name = "renamenx", .arguments = "key newkey:key#1",
     .keys = {OneKey(1, "RW access delete"), OneKey(2, "OW insert")},
     .history = "3.2.0 Both names may be equal"},
    {.name = "restore", .complexity = "O(size of the value)",
     .arguments = "key ttl:integer serialized-value [REPLACE@3.0.0] [ABSTTL@5.0.0] "
                  "[IDLETIME=seconds:integer@5.0.0] [FREQ=frequency:integer@5.0.0]",
     .keys = {OneKey(1, "OW update")},
     .history = "3.0.0 New: REPLACE; 5.0.0 New: ABSTTL; 5.0.0 New: IDLETIME, FREQ"},
    {.name = "scan", .complexity = "O(count)",
     .arguments = "cursor:integer [MATCH=pattern:pattern] [COUNT=count:integer] "
                  "[TYPE=type@6.0.0]",
     .tips = "nondeterministic_output request_policy:special response_policy:special",
     .history = "6.0.0 New: TYPE"},
    {.name = "script|show", .complexity = "O(bytes)", .arguments = "sha1"},
    {.name = "set",
     .arguments = "key value [condition(NX|XX|IFEQ=value@8.4.0|IFNE=value@8.4.0|"
                  "IFDEQ=digest:integer@8.4.0|IFDNE=digest:integer@8.4.0)@2.6.12] [GET@6.2.0] "
                  "[expiration(EX=seconds:integer@2.6.12|PX=milliseconds:integer@2.6.12|"
                  "EXAT=unix-time-seconds:unix-time@6.2.0|"
                  "PXAT=unix-time-milliseconds:unix-time@6.2.0|KEEPTTL@6.0.0)]",
     .keys = {OneKey(1, "RW access update variable_flags")},
     .history = "2.6.12 New: EX, PX, NX, XX; 6.0.0 New: KEEPTTL; 6.2.0 New: GET, EXAT, PXAT; "
                "7.0.0 NX with GET; 8.4.0 New: IFEQ, IFNE, IFDEQ, IFDNE"},
    {.name = "setbit", .arguments = "key offset:integer value:integer",
     .keys = {OneKey(1, "RW access update")}},
    {.name = "setex", .arguments = "key seconds:integer value", .keys = {OneKey(1, "OW update")},
     .deprecated_since = "2.6.12", .replaced_by = "SET EX"},
    {.name = "setnx", .arguments = "key value", .keys = {OneKey(1, "OW insert")},
     .deprecated_since = "2.6.12", .replaced_by = "SET NX"},
    {.name = "setrange", .complexity = "O(bytes)", .arguments = "key offset:integer value",
     .keys = {OneKey(1, "RW update")}},
    {.name = "sort", .complexity = "O(elements * log elements)",
     .arguments = "key [BY=pattern:pattern#1] [LIMIT=offset_count(offset:integer count:integer)] "
                  "[GET=pattern:pattern#1...+] [order(ASC|DESC)] [ALPHA=sorting:pure-token] "
                  "[STORE=destination:key#2]",
     .keys = {OneKey(1, "RO access"), UnknownKeys("RO access"), UnknownKeys("OW update")}},
    {.name = "sort_ro", .complexity = "O(elements * log elements)",
     .arguments = "key [BY=pattern:pattern#1] [LIMIT=offset_count(offset:integer count:integer)] "
                  "[GET=pattern:pattern#1...+] [order(ASC|DESC)] [ALPHA=sorting:pure-token]",
     .keys = {OneKey(1, "RO access"), UnknownKeys("RO access")}},
    {.name = "strlen", .arguments = "key", .keys = {OneKey(1, "RO")}},
    {.name = "substr", .complexity = "O(bytes returned)",
     .arguments = "key start:integer end:integer", .keys = {OneKey(1, "RO access")},
     .deprecated_since = "2.0.0", .replaced_by = "GETRANGE"},
    {.name = "touch", .complexity = "O(keys)", .arguments = "key...", .keys = {KeysFrom(1, "RO")},
     .tips = "request_policy:multi_shard response_policy:agg_sum"},
    {.name = "ttl", .arguments = "key", .keys = {OneKey(1, "RO access")},
     .tips = "nondeterministic_output", .history = "2.8.0 -2 for a missing key"},
    {.name = "type", .arguments = "key", .keys = {OneKey(1, "RO")}},
    {.name = "unlink", .complexity = "O(keys)", .arguments = "key...",
     .keys = {KeysFrom(1, "RM delete")},
     .tips = "request_policy:multi_shard response_policy:agg_sum"},
    {.name = "wait", .complexity = "O(partitions written)",
     .arguments = "numreplicas:integer timeout:integer",
     .tips = "request_policy:all_shards response_policy:agg_min"},
};
// clang-format on

}  // namespace

std::span<const CommandDoc> KeyDocs() { return kKeyDocs; }

}  // namespace server::commands
