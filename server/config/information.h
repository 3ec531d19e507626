// What --help and --version print. docs/configuration.md describes settings in the same words.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <tl/expected.hpp>

#include "server/config/setting_table.h"

namespace server {

// The text or the error to print before the program ends. Nothing if the arguments ask for neither.
std::optional<tl::expected<std::string, std::string>> Information(
    std::span<const std::string> arguments);

// What the setting does, or why it does nothing here.
std::string DescribeSetting(const Setting& setting);

// Such as "0 to 65535". Empty where the description gives the syntax.
std::string DescribeValues(const Setting& setting);

}  // namespace server
