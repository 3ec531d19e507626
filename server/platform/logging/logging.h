// The server's log messages. Any thread may write them. Each is one line: control characters
// are escaped, so a message may quote any text.
//
// Formats are checked at compile time, and one non-template function does the rest. Calling spdlog
// directly adds over three seconds to each compilation.
#pragma once

#include <fmt/core.h>

namespace server::logging {

enum class Level { kDebug, kInfo, kWarn, kError, kOff };

// Messages below this level are dropped without being formatted.
void SetLevel(Level level);
bool IsEnabled(Level level);

// For a process that exits without running destructors.
void Flush();

void WriteArguments(Level level, fmt::string_view format, fmt::format_args arguments);

template <typename... Arguments>
void Write(Level level, fmt::format_string<const Arguments&...> format,
           const Arguments&... arguments) {
  WriteArguments(level, format, fmt::make_format_args(arguments...));
}

template <typename... Arguments>
void Debug(fmt::format_string<const Arguments&...> format, const Arguments&... arguments) {
  Write(Level::kDebug, format, arguments...);
}

template <typename... Arguments>
void Info(fmt::format_string<const Arguments&...> format, const Arguments&... arguments) {
  Write(Level::kInfo, format, arguments...);
}

template <typename... Arguments>
void Warn(fmt::format_string<const Arguments&...> format, const Arguments&... arguments) {
  Write(Level::kWarn, format, arguments...);
}

template <typename... Arguments>
void Error(fmt::format_string<const Arguments&...> format, const Arguments&... arguments) {
  Write(Level::kError, format, arguments...);
}

}  // namespace server::logging
