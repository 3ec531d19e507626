// What HTTP data access runs: a value with its entity tag, its time to live and its content type.
// Ordinary commands on two keys of one slot, so that they are routed, forwarded, gated and logged
// as any other; what they log is SET and DEL.
//
//   http.get    key note with-value match none-match
//   http.put    key note value content-type ttl-ms match none-match
//   http.delete key note match none-match
//
// `note` is where the content type is kept: a string key of the same slot, which holds the tag of
// the value that it is about (32 bytes), a space, and the type. So what another client writes to
// `key` is not taken for what the type was said of. A `note` that equals `key` means that none is
// kept. An empty content type keeps none either.
//
// `with-value`: 0 leaves the value out, 1 gives it, and any other number does so if it is of no
// more bytes than that.
//
// `match` and `none-match` are If-Match and If-None-Match: empty, "*", or tags with commas between
// them. The tag is the XXH3 hash of the value in hex.
#pragma once

#include <string>

#include "server/call/command.h"

namespace server::commands {

void HttpGet(Call& call);
void HttpPut(Call& call);
void HttpDelete(Call& call);

std::string EntityTag(std::string_view value);

// clang-format off
inline constexpr Command kHttpCommands[] = {
    // *6: 1 found, 0 not, -1 a precondition failed, -2 not changed; tag; type; milliseconds to live
    // or -1; length; value, or nil where it is not asked for. Of a key that is not there: *1.
    {"http.get", 6, kRead, {1, 2, 1}, HttpGet, nullptr,
     "generic", "7.0.0", "Internal: reads a key for an HTTP request"},
    // *2: 1 created, 0 replaced, -1 a precondition failed; the tag.
    {"http.put", 8, kWrite | kGrows, {1, 2, 1}, HttpPut, nullptr,
     "generic", "7.0.0", "Internal: stores a key for an HTTP request"},
    // 1 deleted, 0 not there, -1 a precondition failed.
    {"http.delete", 5, kWrite, {1, 2, 1}, HttpDelete, nullptr,
     "generic", "7.0.0", "Internal: deletes a key for an HTTP request"},
};
// clang-format on

}  // namespace server::commands
