// Finds where replies end, without keeping them: a load generator only counts.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace load {

// The size of the first reply in `bytes` (RESP2, nested arrays included), or nothing when it is not
// complete.
std::optional<size_t> ReplySize(std::string_view bytes);

// A reply, as views of the bytes that were received.
struct Reply {
  enum class Kind { kValue, kMiss, kError, kOther };

  Kind kind;
  size_t size;
  std::string_view text;  // The value, or the error's line.
};

// The first reply in `bytes`, or nothing when it is not complete.
std::optional<Reply> ScanResp(std::string_view bytes);
// The same in memcached's text protocol, for `set` and for `get` of one key.
std::optional<Reply> ScanMemcached(std::string_view bytes);
// The same for a response of HTTP that has no chunks.
std::optional<Reply> ScanHttp(std::string_view bytes);

}  // namespace load
