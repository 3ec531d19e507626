#include "server/platform/config/text_file.h"

#include <iconv.h>

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <fstream>
#include <sstream>

namespace server {
namespace {

// iconv takes the byte order from the mark, and drops the mark.
std::expected<std::string, std::string> FromUtf16(std::string bytes) {
  iconv_t converter = iconv_open("UTF-8", "UTF-16");
  if (reinterpret_cast<intptr_t>(converter) == -1)
    return std::unexpected<std::string>(
        "is in UTF-16, which this system cannot convert: save it as UTF-8");
  std::string text(2 * bytes.size(), '\0');
  char* in = bytes.data();
  char* out = text.data();
  size_t in_left = bytes.size();
  size_t out_left = text.size();
  iconv(converter, &in, &in_left, &out, &out_left);
  iconv_close(converter);
  if (in_left != 0) return std::unexpected<std::string>("is damaged UTF-16: save it as UTF-8");
  return text.substr(0, text.size() - out_left);
}

}  // namespace

std::expected<std::string, std::string> DecodeText(std::string_view bytes) {
  std::expected<std::string, std::string> text =
      std::string(bytes.substr(bytes.starts_with("\xef\xbb\xbf") ? 3 : 0));
  if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff")) text = FromUtf16(*text);
  if (!text) return text;
  if (text->find('\0') != std::string::npos) {
    return std::unexpected<std::string>(
        "has bytes of value 0, like UTF-32 or UTF-16 without a byte-order mark: save it as UTF-8");
  }
  for (size_t at = text->find('\r'); at != std::string::npos; at = text->find('\r', at + 1)) {
    if (text->substr(at + 1, 1) != "\n") (*text)[at] = '\n';
  }
  return text;
}

std::expected<std::string, std::string> ReadTextFile(const std::string& path) {
  errno = 0;
  std::ifstream file(path, std::ios::binary);
  std::ostringstream bytes;
  // An empty file also sets failbit here. A directory can be opened, but not read.
  if (file) bytes << file.rdbuf();
  if (!file.is_open() || errno != 0) return std::unexpected(std::string(std::strerror(errno)));
  return DecodeText(bytes.str());
}

}  // namespace server
