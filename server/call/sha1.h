// SHA-1 (FIPS 180-4), for compatibility with Redis. It does not protect against forgery.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/function_ref.h"

namespace server::commands {

using Sha1Digest = std::array<uint8_t, 20>;

Sha1Digest Sha1(std::string_view bytes);

// The same for bytes that are not in memory at once.
using AddPiece = base::FunctionRef<void(std::string_view piece)>;
Sha1Digest Sha1OfPieces(base::FunctionRef<void(AddPiece add)> produce);

}  // namespace server::commands
