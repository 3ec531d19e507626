// Restores a large value with RESTORE.PIECE, so that no node holds more than a piece beside it.
#pragma once

#include <cstddef>
#include <string_view>

#include "tools/copier/target.h"

namespace copier {

// A smaller value keeps RESTORE, which the target's Redis replicas can follow.
inline constexpr size_t kStagedPayloadBytesMin = 8 << 20;
inline constexpr size_t kStagedMemoryBytesMin = 32 << 20;
// A smaller payload cannot expand that far.
inline constexpr size_t kLargePayloadBytesMin = kStagedMemoryBytesMin / 100;

// Whether the payload has that size, or is compressed from a far larger value.
bool IsLargePayload(std::string_view payload);

// Whether it is a RESTORE of such a value, with REPLACE and ABSTTL.
bool IsLargeRestore(const Command& command);

// Returns the reply for that command. See Target::TakesPieces.
Result<Reply> RestoreInPieces(Target& target, const Command& command);

}  // namespace copier
