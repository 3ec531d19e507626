// Reads the CBOR (RFC 8949) in which Redis 8.8 saves a document. Arrays of numbers may be typed
// arrays (RFC 8746).
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace server::json {

// Returns a flat node, or nothing if the bytes are malformed or hold something that JSON lacks.
std::optional<std::string> ParseCbor(std::string_view bytes);

}  // namespace server::json
