// Reads the CBOR (RFC 8949) in which Redis 8.8 saves a document. Arrays of numbers may be typed
// arrays (RFC 8746).
#pragma once

#include <memory>
#include <string_view>

#include "base/function_ref.h"
#include "server/families/json/document.h"

namespace server::json {

// Returns null if the bytes are malformed or hold something that JSON lacks. An empty piece ends
// them.
std::unique_ptr<Document> ParseCborPieces(base::FunctionRef<std::string_view()> next_piece,
                                          size_t batch_bytes = 64 << 10);

}  // namespace server::json
