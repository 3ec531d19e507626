// XXH3, the checksum of log records and peer frames.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace raft {

uint64_t Checksum(std::string_view bytes, uint64_t seed = 0);
// Equals the checksum of the joined pieces.
uint64_t Checksum(std::span<const std::string_view> pieces, uint64_t seed = 0);

}  // namespace raft
