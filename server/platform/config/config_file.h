// Reads and rewrites files in the syntax of redis.conf: one directive on a line, "#" comments,
// quoting as resp::SplitArgs has it, and "include" with glob patterns.
#pragma once

#include <expected>
#include <istream>
#include <string>
#include <vector>

#include "server/platform/config/setting_table.h"

namespace server {

// A readable explanation of why the server cannot start with these settings.
struct ConfigError {
  std::string what;
};

// One line of a source of settings.
struct Directive {
  std::string where;              // "Reading the configuration file, at line 3 of x.conf"
  std::string text;               // The line, for error messages.
  std::vector<std::string> args;  // The first is the setting's name.
};

ConfigError BadDirective(const Directive& directive, const std::string& why);

using Directives = std::expected<std::vector<Directive>, ConfigError>;
Directives ReadConfigFile(const std::string& path);
Directives ReadConfigStream(std::istream& stream, const std::string& name);
Directives ReadIncluded(const Directive& include);  // For an "include" outside of a file.

// Atomically replaces the file. Each new line replaces the last line for its setting, or is
// appended after a marker comment. Other lines are kept. On failure, returns the system's error
// message.
struct NewLine {
  const Setting* setting;
  std::string line;
};
std::expected<void, std::string> RewriteConfigFile(const std::string& path,
                                                   const std::vector<NewLine>& lines);

}  // namespace server
