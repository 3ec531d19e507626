#include "tests/bench/load/reply_scanner.h"

#include <cstdlib>

namespace load {

std::optional<size_t> ReplySize(std::string_view bytes) {
  size_t at = 0;
  // Counted down rather than recursed into: an array is its head and so many replies more.
  for (long long replies_left = 1; replies_left > 0; --replies_left) {
    const size_t line_end = bytes.find("\r\n", at);
    if (line_end == std::string_view::npos) return std::nullopt;
    const char type = bytes[at];
    const long long number =
        type == '$' || type == '*' ? std::strtoll(bytes.data() + at + 1, nullptr, 10) : 0;
    at = line_end + 2;
    if (type == '$' && number >= 0) at += static_cast<size_t>(number) + 2;
    if (type == '*' && number > 0) replies_left += number;
    if (at > bytes.size()) return std::nullopt;
  }
  return at;
}

std::optional<Reply> ScanResp(std::string_view bytes) {
  const std::optional<size_t> size = ReplySize(bytes);
  if (!size) return std::nullopt;
  if (bytes[0] == '-') return Reply{Reply::Kind::kError, *size, bytes.substr(0, *size - 2)};
  if (bytes[0] != '$') return Reply{Reply::Kind::kOther, *size, {}};
  if (bytes[1] == '-') return Reply{Reply::Kind::kMiss, *size, {}};
  const size_t begin = bytes.find('\n') + 1;
  return Reply{Reply::Kind::kValue, *size, bytes.substr(begin, *size - 2 - begin)};
}

std::optional<Reply> ScanMemcached(std::string_view bytes) {
  const size_t line_end = bytes.find("\r\n");
  if (line_end == std::string_view::npos) return std::nullopt;
  const std::string_view line = bytes.substr(0, line_end);
  const size_t begin = line_end + 2;
  if (line == "STORED") return Reply{Reply::Kind::kOther, begin, {}};
  if (line == "END") return Reply{Reply::Kind::kMiss, begin, {}};
  if (!line.starts_with("VALUE ")) return Reply{Reply::Kind::kError, begin, line};

  // VALUE key flags length
  const size_t length = std::strtoull(bytes.data() + line.rfind(' '), nullptr, 10);
  const size_t size = begin + length + std::string_view("\r\nEND\r\n").size();
  if (size > bytes.size()) return std::nullopt;
  return Reply{Reply::Kind::kValue, size, bytes.substr(begin, length)};
}

std::optional<Reply> ScanHttp(std::string_view bytes) {
  constexpr std::string_view kLength = "\r\nContent-Length: ";
  const size_t head_end = bytes.find("\r\n\r\n");
  if (head_end == std::string_view::npos) return std::nullopt;
  const std::string_view head = bytes.substr(0, head_end);
  const size_t at = head.find(kLength);
  const size_t length =
      at == std::string_view::npos ? 0 : std::strtoull(&head[at + kLength.size()], nullptr, 10);
  const size_t size = head_end + 4 + length;
  if (size > bytes.size()) return std::nullopt;
  const std::string_view body = bytes.substr(head_end + 4, length);
  if (head.starts_with("HTTP/1.1 200")) return Reply{Reply::Kind::kValue, size, body};
  if (head.starts_with("HTTP/1.1 404")) return Reply{Reply::Kind::kMiss, size, {}};
  return Reply{head.starts_with("HTTP/1.1 2") ? Reply::Kind::kOther : Reply::Kind::kError, size,
               head.substr(0, head.find('\r'))};
}

}  // namespace load
