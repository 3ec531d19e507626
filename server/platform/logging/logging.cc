#include "server/platform/logging/logging.h"

#include <spdlog/spdlog.h>

#include <string>

namespace server::logging {
namespace {

spdlog::level::level_enum ToSpdlog(Level level) {
  constexpr spdlog::level::level_enum kLevels[] = {
      // In the order of Level.
      spdlog::level::debug, spdlog::level::info, spdlog::level::warn, spdlog::level::err,
      spdlog::level::off};
  return kLevels[static_cast<size_t>(level)];
}

}  // namespace

void SetLevel(Level level) { spdlog::set_level(ToSpdlog(level)); }

bool IsEnabled(Level level) { return spdlog::should_log(ToSpdlog(level)); }

void Flush() { spdlog::default_logger_raw()->flush(); }

void WriteArguments(Level level, fmt::string_view format, fmt::format_args arguments) {
  if (!IsEnabled(level)) return;
  const std::string text = fmt::vformat(format, arguments);
  spdlog::default_logger_raw()->log(ToSpdlog(level), spdlog::string_view_t(text));
}

}  // namespace server::logging
