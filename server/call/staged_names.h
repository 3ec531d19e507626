// A staged value's name is one of these prefixes, a number, a colon and its key.
#pragma once

#include <string_view>

namespace server::commands {

inline constexpr std::string_view kStagedByClient = "client ";
inline constexpr std::string_view kStagedByTransaction = "transaction ";

}  // namespace server::commands
