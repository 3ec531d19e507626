// Internal commands for HTTP data access: a value with its entity tag, time to live and content
// type. They are ordinary commands on two keys of one slot, so they are routed, forwarded, gated
// and logged like any other. Without leases and tags they log
// only SET and DEL.
//
//   http.get    key note with-value match none-match [tags]
//   http.put    key note value content-type ttl-ms match none-match
//   http.delete key note match none-match
//   http.lease  key note with-value none-match lease-ms wait-ms early-ms takes-stale
//   http.store  <the arguments of http.put> token stale-ms [cache-tag ...]
//
// `note` is a string key in the same slot that stores the content type: the value's tag (32 bytes),
// a space, and the type. The tag keeps the type from applying to a value that another client writes
// to `key` later. No type is stored if `note` equals `key` or the type is empty.
//
// `with-value`: 0 omits the value and 1 includes it. A larger number includes it only up to that
// size in bytes.
//
// `match` and `none-match` are If-Match and If-None-Match: empty, "*", or tags with commas between
// them. The tag is the XXH3 hash of the value in hex.
#pragma once

#include <string>

#include "server/call/command.h"
#include "server/commands/cache/cache.h"

namespace server::commands {

void HttpGet(Call& call);
void HttpPut(Call& call);
void HttpDelete(Call& call);
void HttpLease(Call& call);
void HttpStore(Call& call);

// Call it after an invalidation has deleted or hidden the key. Its content type then goes with it.
void InvalidateContentType(Call& call, std::string_view key);

std::string EntityTag(std::string_view value);

// clang-format off
inline constexpr Command kHttpCommands[] = {
    // Replies with six elements: status (1 found, -2 not modified), tag, type, TTL in ms or -1,
    // length, and the value or nil. Statuses 0 (no such key) and -1 (precondition failed) come
    // alone in the array. With `tags`, a seventh element lists the key's cache tags.
    {"http.get", -6, kRead | kInternal, {1, 2, 1}, HttpGet, nullptr,
     "generic", "7.0.0", "Internal: reads a key for an HTTP request", {}, "get"},
    // Replies with a status (1 created, 0 replaced, -1 precondition failed) and the tag.
    {"http.put", 8, kWrite | kGrows | kInternal, {1, 2, 1}, HttpPut, nullptr,
     "generic", "7.0.0", "Internal: stores a key for an HTTP request", {}, "set"},
    // Replies 1 (deleted), 0 (no such key) or -1 (precondition failed).
    {"http.delete", 5, kWrite | kInternal, {1, 2, 1}, HttpDelete, nullptr,
     "generic", "7.0.0", "Internal: deletes a key for an HTTP request", {}, "del"},
    // Replies with the state as CACHE.GET does, the token or nil, and the reply of http.get. Replies
    // nil if there is neither a value nor a token. No lease is taken if the value is left out
    // because of its size, since the caller asks again.
    {"http.lease", 9, kWrite | kMayGrow | kBlocking | kInternal | Verb::kLeaseKey, {1, 2, 1},
     HttpLease,
     nullptr, "generic", "", "Internal: reads or leases a key for an HTTP request", {},
     "cache.get"},
    // Replies as http.put does. The status is -3 if the token is neither empty nor valid.
    {"http.store", -10, kWrite | kGrows | kInternal, {1, 2, 1}, HttpStore, nullptr,
     "generic", "", "Internal: stores a key with cache options for an HTTP request", {},
     "cache.set"},
};
// clang-format on

}  // namespace server::commands
