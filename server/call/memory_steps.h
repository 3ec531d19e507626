// A short script or transaction can make a buffer grow without bound. Such a buffer asks for spare
// memory each time that it has grown by one step, so that the command fails and not the process.
#pragma once

#include <cstddef>
#include <string_view>

namespace server {

inline constexpr size_t kMemoryStepBytes = 16 << 20;

constexpr bool PassesMemoryStep(size_t bytes_before, size_t bytes_after) {
  return bytes_after / kMemoryStepBytes > bytes_before / kMemoryStepBytes;
}

// A buffer grows by another step before it asks again, and other clients need memory too.
inline constexpr size_t kMemoryReserveBytes = 2 * kMemoryStepBytes;

// A string doubles its capacity beside the old one, and is then copied to its destination.
inline constexpr size_t kBufferCopies = 3;
// Effects are copied into their entry and the log. A cluster adds the frames for the followers.
inline constexpr size_t kEffectCopiesAlone = 3;
inline constexpr size_t kEffectCopiesInCluster = 6;

inline constexpr std::string_view kNoMemoryToWriteError =
    "OOM The server lacks the memory to write so much at once: do it in several steps";
inline constexpr std::string_view kNoMemoryToReplyError =
    "ERR The command was executed, but its reply is too large for the server's memory";

}  // namespace server
