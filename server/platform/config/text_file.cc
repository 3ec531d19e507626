#include "server/platform/config/text_file.h"

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <fstream>
#include <optional>
#include <sstream>

namespace server {
namespace {

using namespace std::string_view_literals;

constexpr char kNotText[] = "is not a text file: it has bytes of value 0";

uint32_t UnitAt(std::string_view bytes, size_t at, bool big_endian) {
  const auto first = static_cast<unsigned char>(bytes[at]);
  const auto second = static_cast<unsigned char>(bytes[at + 1]);
  return big_endian ? uint32_t{first} << 8 | second : uint32_t{second} << 8 | first;
}

void AppendUtf8(uint32_t point, std::string& out) {
  const auto tail = [&](int shift) {
    out.push_back(static_cast<char>(0x80 | ((point >> shift) & 0x3f)));
  };
  if (point < 0x80) {
    out.push_back(static_cast<char>(point));
  } else if (point < 0x800) {
    out.push_back(static_cast<char>(0xc0 | point >> 6));
    tail(0);
  } else if (point < 0x10000) {
    out.push_back(static_cast<char>(0xe0 | point >> 12));
    tail(6);
    tail(0);
  } else {
    out.push_back(static_cast<char>(0xf0 | point >> 18));
    tail(12);
    tail(6);
    tail(0);
  }
}

std::optional<std::string> FromUtf16(std::string_view bytes, bool big_endian) {
  if (bytes.size() % 2 != 0) return std::nullopt;
  std::string text;
  for (size_t at = 0; at < bytes.size(); at += 2) {
    uint32_t point = UnitAt(bytes, at, big_endian);
    if (point >= 0xd800 && point < 0xe000) {  // A surrogate.
      at += 2;
      const uint32_t low = at < bytes.size() ? UnitAt(bytes, at, big_endian) : 0;
      if (point >= 0xdc00 || low < 0xdc00 || low >= 0xe000) return std::nullopt;
      point = 0x10000 + ((point - 0xd800) << 10) + (low - 0xdc00);
    }
    AppendUtf8(point, text);
  }
  return text;
}

tl::expected<std::string, std::string> ToUtf8(std::string_view bytes) {
  if (bytes.starts_with("\xff\xfe\0\0"sv) || bytes.starts_with("\0\0\xfe\xff"sv)) {
    return tl::unexpected(std::string("is in UTF-32: save it as UTF-8"));
  }
  if (bytes.starts_with("\xef\xbb\xbf")) return std::string(bytes.substr(3));
  const bool has_mark = bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff");
  // Without a mark, detect UTF-16 by the first character, which is always ASCII in these files.
  const bool is_wide = has_mark || (bytes.size() > 1 && (bytes[0] == '\0') != (bytes[1] == '\0'));
  if (!is_wide) return std::string(bytes);
  const bool big_endian = has_mark ? bytes[0] == '\xfe' : bytes[0] == '\0';
  std::optional<std::string> text = FromUtf16(bytes.substr(has_mark ? 2 : 0), big_endian);
  if (!text) return tl::unexpected(std::string("is damaged UTF-16: save it as UTF-8"));
  return std::move(*text);
}

}  // namespace

tl::expected<std::string, std::string> DecodeText(std::string_view bytes) {
  tl::expected<std::string, std::string> text = ToUtf8(bytes);
  if (!text) return text;
  if (text->find('\0') != std::string::npos) return tl::unexpected(std::string(kNotText));
  for (size_t at = text->find('\r'); at != std::string::npos; at = text->find('\r', at + 1)) {
    if (text->substr(at + 1, 1) != "\n") (*text)[at] = '\n';
  }
  return text;
}

tl::expected<std::string, std::string> ReadTextFile(const std::string& path) {
  errno = 0;
  std::ifstream file(path, std::ios::binary);
  std::ostringstream bytes;
  // An empty file also sets failbit here. A directory can be opened, but not read.
  if (file) bytes << file.rdbuf();
  if (!file.is_open() || errno != 0) return tl::unexpected(std::string(std::strerror(errno)));
  return DecodeText(bytes.str());
}

}  // namespace server
