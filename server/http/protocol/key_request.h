// HTTP data access without I/O. Converts a request to a command (see http_keys.h), and the
// command's reply to a response.
//
// /v1/keys/<key>
//   GET, HEAD  200 with ETag, Content-Type and, where the key has a time to live, X-TTL in seconds;
//              304, 404, 409 for a key that is not a string, 412. Any client may write the stored
//              content type and encoding, so they are sent only if they are valid.
//   PUT        201 created, 204 replaced, each with ETag; 412. Time to live: ?ttl= or X-TTL, in
//              seconds; without one the key does not expire.
//   DELETE     204, 404, 412
// /v1/leases/<key>
//   PUT, DELETE  Renews or releases a lease: 204, 412
// /v1/tags/<tag>
//   DELETE     200 with the number of keys
//
// A note is the key that stores a value's content type. Requests for notes get 403, because notes
// are written together with their values.
//
// A command's error becomes 401, 403, 421 (another node leads, and forwarding is off), 503
// (certainly not executed), 504 (outcome unknown) or 507 (out of memory or storage).
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/http/protocol/cache_options.h"
#include "server/http/protocol/message.h"
#include "server/http/protocol/reply_reader.h"

namespace server::http {

// The first command of a GET returns values up to this size. A larger value needs available memory
// and a second command.
inline constexpr uint64_t kValueAtOnceBytes = 256 << 10;

enum class Resource { kKey, kLease, kTag };

// Returns nullopt for a path outside of the data API.
std::optional<Resource> ResourceOf(std::string_view path);
// The value of the Allow header.
std::string_view MethodsOf(Resource resource);

struct KeyRequest {
  Resource resource = Resource::kKey;
  Method method = Method::kGet;
  std::string key = {};               // Or the tag.
  std::string note = {};              // The key of the content type. Equals `key` if there is none.
  std::string content_type = {};      // PUT only. Empty if not given.
  std::string content_encoding = {};  // Likewise.
  int64_t ttl_ms = 0;                 // PUT only. 0: no expiry.
  std::string match = {};             // Entity tags in the command's format.
  std::string none_match = {};
  bool whole = false;  // GET only. Fetches the value whatever its size.
  bool waits = false;  // GET only. The first command never waits, and a later one may.
  CacheOptions cache = {};
};

// Uses only the head, so it can be called before the body arrives.
// `has_tags` is the setting http-tags.
std::expected<KeyRequest, HttpError> ParseKeyRequest(const Request& request, bool has_tags = true);

// Returns the command's arguments. `value` is the body of a PUT.
std::vector<std::string> CommandFor(const KeyRequest& request, std::string value);
// The size of the value that the reply lacks because it is larger than kValueAtOnceBytes; else 0.
uint64_t BytesLeftOut(const KeyRequest& request, const Reply& reply);
// Whether a GET with a lease has got no value, because another client holds the lease.
bool IsLeasedElsewhere(const KeyRequest& request, const Reply& reply);
Response ResponseFor(const KeyRequest& request, Reply reply);
// Converts any command's error reply.
Response ErrorResponse(const std::string& error);
// The response for a command that got no reply.
Response LostResponse(Method method);

// Returns the name of the key's note, which is unique and in the same slot. Returns an empty string
// if the key cannot be wrapped in a hash tag, such as "a}b".
std::string NoteOf(std::string_view key);

}  // namespace server::http
