// A short script or transaction can make a buffer grow without bound. Such a buffer asks for spare
// memory each time that it has grown by one step, so that the command fails and not the process.
#pragma once

#include <cstddef>
#include <string_view>

#include "server/call/command_memory.h"

namespace server {

inline constexpr size_t kMemoryStepBytes = 16 << 20;

constexpr bool PassesMemoryStep(size_t bytes_before, size_t bytes_after) {
  return bytes_after / kMemoryStepBytes > bytes_before / kMemoryStepBytes;
}

// A buffer grows by another step before it asks again, and other clients need memory too.
inline constexpr size_t kMemoryReserveBytes = 2 * kMemoryStepBytes;

// A string doubles its capacity beside the old one, and is then copied to its destination.
inline constexpr size_t kBufferCopies = 3;

}  // namespace server
