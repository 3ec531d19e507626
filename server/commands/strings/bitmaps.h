// Commands on strings as bit arrays.
#pragma once

#include <optional>

#include "server/call/command.h"

namespace server::commands {

void GetBit(Call& call);
void SetBit(Call& call);
void BitCount(Call& call);
void BitPos(Call& call);
void BitOp(Call& call);
void BitField(Call& call);
void BitFieldRo(Call& call);

// Returns nullopt after an error reply. Offsets from the log are not checked again.
std::optional<int64_t> ParseBitOffset(Call& call, std::string_view text);
// Like ParseBitOffset, but also accepts `#N` for N times `width` bits.
std::optional<int64_t> ParseFieldOffset(Call& call, std::string_view text, int width);

// clang-format off
inline constexpr Command kBitmapCommands[] = {
    {"getbit", 3, kRead | kFast, {1, 1, 1}, GetBit, nullptr,
     "bitmap", "2.2.0", "Reads one bit of a string"},
    {"setbit", 4, kWrite | kGrows, {1, 1, 1}, SetBit, nullptr,
     "bitmap", "2.2.0", "Writes one bit of a string and returns the previous one"},
    {"bitcount", -2, kRead, {1, 1, 1}, BitCount, nullptr,
     "bitmap", "2.6.0", "Counts the 1 bits of a string"},
    {"bitpos", -3, kRead, {1, 1, 1}, BitPos, nullptr,
     "bitmap", "2.8.7", "Finds the first 0 or 1 bit of a string"},
    {"bitop", -4, kWrite | kGrows, {2, -1, 1}, BitOp, nullptr,
     "bitmap", "2.6.0", "Stores the AND, OR, XOR or NOT of strings"},
    {"bitfield", -2, kWrite | kGrows | kWritesByOption, {1, 1, 1}, BitField, nullptr,
     "bitmap", "3.2.0", "Reads, writes and adds to integers packed into a string"},
    {"bitfield_ro", -2, kRead | kFast, {1, 1, 1}, BitFieldRo, nullptr,
     "bitmap", "6.0.0", "Reads integers packed into a string"},
};
// clang-format on

}  // namespace server::commands
