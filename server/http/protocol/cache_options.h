// What an HTTP request says about leases, stale values and tags. docs/cache/http.md describes the
// syntax.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "server/http/protocol/message.h"

namespace server::http {

struct CacheOptions {
  int64_t lease_ms = 0;  // 0: the request asks for no lease.
  int64_t wait_ms = 0;
  int64_t early_ms = 0;
  int64_t stale_ms = 0;
  bool accepts_stale = true;
  bool obeys_max_age = false;  // Cache-Control may give the time to live of a PUT.
  std::string token = {};      // Empty: the request holds no lease.
  std::vector<std::string> tags = {};
};

using ParsedOptions = std::expected<CacheOptions, HttpError>;

// Each reads only the options of its kind of request.
ParsedOptions ParseReadOptions(const Request& request);
ParsedOptions ParseStoreOptions(const Request& request, bool has_tags);
ParsedOptions ParseRenewalOptions(const Request& request);  // DELETE renews for 0 ms.
ParsedOptions ParsePurgeOptions(const Request& request);

// Returns the time to live of a PUT in milliseconds, or 0 if it has none.
std::expected<int64_t, HttpError> ParseTtl(const Request& request, const CacheOptions& options);

// Decodes a tag of a path or of Surrogate-Key.
std::expected<std::string, HttpError> ParseTag(std::string_view encoded);
// A Redis client may give a tag any bytes, so those that Surrogate-Key cannot hold are escaped.
std::string EncodeTag(std::string_view tag);

}  // namespace server::http
