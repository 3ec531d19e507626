// Sha1 for bytes that are not in memory at once.
#pragma once

#include "base/function_ref.h"
#include "server/call/sha1.h"

namespace server::commands {

using AddPiece = base::FunctionRef<void(std::string_view piece)>;

Sha1Digest Sha1OfPieces(base::FunctionRef<void(AddPiece add)> produce);

}  // namespace server::commands
