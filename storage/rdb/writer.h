// Appends lengths and strings in RDB's format, as short as Redis makes them.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace storage::rdb {

void AppendLength(std::string& out, uint64_t length);

template <typename T>
void AppendFixed(std::string& out, T value) {  // Little-endian.
  out.append(reinterpret_cast<const char*>(&value), sizeof(value));
}

enum class Compression { kNone, kLzf };

void AppendString(std::string& out, std::string_view text,
                  Compression compression = Compression::kLzf);
// Appends the pieces as one string without joining them first. Each has some kilobytes, and
// together they have less than 2 GiB.
void AppendPieces(std::string& out, std::span<const std::string_view> pieces,
                  Compression compression);

}  // namespace storage::rdb
