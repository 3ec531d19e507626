#include "storage/rdb/writer.h"

#include <liblzf/lzf.h>

#include <cstring>
#include <optional>

#include "storage/rdb/format.h"
#include "storage/types/number.h"

namespace storage::rdb {
namespace {

void AppendEncoding(std::string& out, StringEncoding encoding) {
  out.push_back(static_cast<char>(0xc0 | static_cast<int>(encoding)));
}

// Returns false unless the text is a small integer.
bool AppendAsInteger(std::string& out, std::string_view text) {
  const std::optional<int64_t> value = ParseInteger(text);
  if (!value) return false;
  if (*value >= INT8_MIN && *value <= INT8_MAX) {
    AppendEncoding(out, StringEncoding::kInt8);
    AppendFixed(out, static_cast<int8_t>(*value));
  } else if (*value >= INT16_MIN && *value <= INT16_MAX) {
    AppendEncoding(out, StringEncoding::kInt16);
    AppendFixed(out, static_cast<int16_t>(*value));
  } else if (*value >= INT32_MIN && *value <= INT32_MAX) {
    AppendEncoding(out, StringEncoding::kInt32);
    AppendFixed(out, static_cast<int32_t>(*value));
  } else {
    return false;
  }
  return true;
}

// Returns false unless compression saves at least four bytes.
bool AppendCompressed(std::string& out, std::string_view text) {
  std::string compressed(text.size() - 4, '\0');
  const unsigned size = lzf_compress(text.data(), static_cast<unsigned>(text.size()),
                                     compressed.data(), static_cast<unsigned>(compressed.size()));
  if (size == 0) return false;
  AppendEncoding(out, StringEncoding::kLzf);
  AppendLength(out, size);
  AppendLength(out, text.size());
  out.append(compressed, 0, size);
  return true;
}

// LZF has no header and refers only backwards, so the compressed pieces together are valid LZF.
// Returns false, and leaves an unfinished string, unless compression saves anything.
bool AppendCompressedPieces(std::string& out, std::span<const std::string_view> pieces,
                            size_t size) {
  AppendEncoding(out, StringEncoding::kLzf);
  AppendLength(out, UINT32_MAX);  // The compressed size replaces these four bytes.
  const size_t size_at = out.size() - sizeof(uint32_t);
  AppendLength(out, size);
  const size_t begin = out.size();
  std::string buffer;
  for (const std::string_view piece : pieces) {
    buffer.resize(piece.size() + piece.size() / 16 + 16);  // LZF expands by at most 4 %.
    const unsigned written = lzf_compress(piece.data(), static_cast<unsigned>(piece.size()),
                                          buffer.data(), static_cast<unsigned>(buffer.size()));
    if (written == 0 || out.size() - begin + written >= size) return false;
    out.append(buffer, 0, written);
  }
  const uint32_t compressed_size = __builtin_bswap32(static_cast<uint32_t>(out.size() - begin));
  std::memcpy(&out[size_at], &compressed_size, sizeof compressed_size);
  return true;
}

}  // namespace

void AppendLength(std::string& out, uint64_t length) {
  if (length < 64) {
    out.push_back(static_cast<char>(length));
  } else if (length < 16384) {
    out.push_back(static_cast<char>(0x40 | length >> 8));
    out.push_back(static_cast<char>(length));
  } else if (length <= UINT32_MAX) {
    out.push_back(static_cast<char>(0x80));
    AppendFixed(out, __builtin_bswap32(static_cast<uint32_t>(length)));
  } else {
    out.push_back(static_cast<char>(0x81));
    AppendFixed(out, __builtin_bswap64(length));
  }
}

void AppendString(std::string& out, std::string_view text, Compression compression) {
  constexpr size_t kIntegerMax = 11;  // As in Redis: longer text fits no integer encoding.
  constexpr size_t kUncompressedMax = 20;
  if (text.size() <= kIntegerMax && AppendAsInteger(out, text)) return;
  const bool compresses = compression == Compression::kLzf && text.size() > kUncompressedMax;
  if (compresses && AppendCompressed(out, text)) return;
  AppendLength(out, text.size());
  out.append(text);
}

void AppendPieces(std::string& out, std::span<const std::string_view> pieces,
                  Compression compression) {
  constexpr size_t kSpareBytes = 256;  // The few fields after the string must not cause a copy.
  if (pieces.size() == 1) return AppendString(out, pieces[0], compression);
  size_t size = 0;
  for (const std::string_view piece : pieces) size += piece.size();
  const size_t begin = out.size();
  out.reserve(begin + size + kSpareBytes);
  if (compression == Compression::kLzf && AppendCompressedPieces(out, pieces, size)) return;
  out.resize(begin);
  AppendLength(out, size);
  for (const std::string_view piece : pieces) out.append(piece);
}

}  // namespace storage::rdb
