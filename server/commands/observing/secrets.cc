#include "server/commands/observing/secrets.h"

#include "server/call/command_names.h"
#include "server/call/numbers.h"
#include "server/platform/config/secrets.h"

namespace server::commands {

// Redis hides the name of a replica's user too.
bool IsSecretSetting(std::string_view name) {
  return NamesSecret(name) || EqualsIgnoreCase(name, "masteruser") ||
         EqualsIgnoreCase(name, "primaryuser");
}

std::vector<std::string_view> HideSecrets(const Command& command,
                                          std::span<const std::string_view> args) {
  const std::string_view name = NameOf(command);
  std::vector<std::string_view> shown(args.begin(), args.end());
  const auto is = [&](size_t index, std::string_view word) {
    return index < args.size() && EqualsIgnoreCase(args[index], word);
  };
  const auto hide = [&](size_t first, size_t count) {
    for (size_t i = first; i < shown.size() && i - first < count; ++i) shown[i] = kRedacted;
  };
  if (name == "auth") hide(1, SIZE_MAX);
  if (name == "acl" && is(1, "setuser")) hide(2, SIZE_MAX);
  if (name == "hello" || name == "migrate") {
    for (size_t i = 1; i < args.size(); ++i) {
      if (is(i, "auth")) hide(i + 1, name == "hello" ? 2 : 1);
      if (is(i, "auth2")) hide(i + 1, 2);
    }
  }
  if (name == "config" && (is(1, "set") || is(1, "setlocal") || is(1, "setnode"))) {
    for (size_t i = is(1, "setnode") ? 3 : 2; i + 1 < args.size(); i += 2) {
      if (IsSecretSetting(args[i])) hide(i + 1, 1);
    }
  }
  return shown;
}

}  // namespace server::commands
