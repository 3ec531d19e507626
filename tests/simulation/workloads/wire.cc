#include "tests/simulation/workloads/wire.h"

#include "base/parse_number.h"

namespace sim {

std::string ToResp(const Words& words) {
  std::string bytes = "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words)
    bytes += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  return bytes;
}

std::string ToInline(const Words& words) {
  std::string bytes;
  for (const std::string& word : words) bytes += '"' + word + "\" ";
  return bytes + "\r\n";
}

std::optional<size_t> CheckedReplySize(std::string_view bytes) {
  size_t at = 0;
  for (int64_t missing = 1; missing > 0; --missing) {
    const size_t end = bytes.find("\r\n", at);
    if (end == std::string_view::npos) return 0;
    const auto is = [type = bytes[at]](std::string_view types) {
      return types.find(type) != std::string_view::npos;
    };
    const std::string_view line = bytes.substr(at + 1, end - at - 1);
    at = end + 2;
    if (line.find('\r') != line.npos || line.find('\n') != line.npos) return std::nullopt;
    if (is("+-,#(") || (is("_") && line.empty())) continue;
    const std::optional<int64_t> number = base::ParseNumber<int64_t>(line);
    if (!number || !is(":$=*~>%")) return std::nullopt;
    if (is(":") || (is("$*") && *number == -1)) continue;
    if (*number < 0) return std::nullopt;
    if (is("$=")) {
      at += static_cast<size_t>(*number) + 2;
      if (at > bytes.size()) return 0;
      if (bytes.substr(at - 2, 2) != "\r\n") return std::nullopt;
    } else {
      missing += is("%") ? 2 * *number : *number;
    }
  }
  return at;
}

}  // namespace sim
