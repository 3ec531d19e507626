#include "server/platform/logging/logging.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <string>
#include <string_view>

namespace server::logging {
namespace {

spdlog::level::level_enum ToSpdlog(Level level) {
  constexpr spdlog::level::level_enum kLevels[] = {
      // In the order of Level.
      spdlog::level::debug, spdlog::level::info, spdlog::level::warn, spdlog::level::err,
      spdlog::level::off};
  return kLevels[static_cast<size_t>(level)];
}

// The size of the character at the start of `text` if it can end a line or control a terminal, or
// 0.
size_t ControlBytesOf(std::string_view text) {
  const auto byte = [text](size_t index) { return static_cast<unsigned char>(text[index]); };
  if (byte(0) < 0x20 || byte(0) == 0x7f) return 1;
  if (text.size() >= 2 && byte(0) == 0xc2 && byte(1) >= 0x80 && byte(1) <= 0x9f) return 2;
  return text.starts_with("\u2028") || text.starts_with("\u2029") ? 3 : 0;
}

// Messages quote scripts, names and other text of clients, which must not forge further lines.
std::string AsOneLine(std::string_view text) {
  std::string line;
  line.reserve(text.size());
  while (!text.empty()) {
    const size_t control_bytes = ControlBytesOf(text);
    if (control_bytes == 0) line += text.front();
    for (const char byte : text.substr(0, control_bytes))
      line += fmt::format("\\x{:02x}", static_cast<unsigned char>(byte));
    text.remove_prefix(std::max<size_t>(control_bytes, 1));
  }
  return line;
}

}  // namespace

void SetLevel(Level level) { spdlog::set_level(ToSpdlog(level)); }

bool IsEnabled(Level level) { return spdlog::should_log(ToSpdlog(level)); }

void Flush() { spdlog::default_logger_raw()->flush(); }

void WriteArguments(Level level, fmt::string_view format, fmt::format_args arguments) {
  if (!IsEnabled(level)) return;
  const std::string text = AsOneLine(fmt::vformat(format, arguments));
  spdlog::default_logger_raw()->log(ToSpdlog(level), spdlog::string_view_t(text));
}

}  // namespace server::logging
