// Redacts passwords from the commands that SLOWLOG and MONITOR show.
#pragma once

#include <span>
#include <string_view>
#include <vector>

namespace server {
struct Command;
}

namespace server::commands {

inline constexpr std::string_view kRedacted = "(redacted)";

bool IsSecretSetting(std::string_view name);

// args[0] may differ from the command's name if the command was renamed.
std::vector<std::string_view> HideSecrets(const Command& command,
                                          std::span<const std::string_view> args);

}  // namespace server::commands
