// The output of --help and --version. docs/reference/configuration.md describes settings in the
// same words.
#pragma once

#include <expected>
#include <optional>
#include <span>
#include <string>

#include "server/platform/config/setting_table.h"

namespace server {

// Returns the text or error to print before exiting, or nullopt if neither option is given.
std::optional<std::expected<std::string, std::string>> Information(
    std::span<const std::string> arguments);

// Explains the setting, or why it has no effect here.
std::string DescribeSetting(const Setting& setting);

// Whether CONFIG SET changes it, and where.
std::string_view DescribeWhen(const Setting& setting);

// Such as "0 to 65535". Empty where the description gives the syntax.
std::string DescribeValues(const Setting& setting);

}  // namespace server
