#include "server/scripting/shebang.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "resp/split_args.h"
#include "server/call/errors.h"

namespace server::scripting {
namespace {

// Parses "no-writes,allow-oom". On an unknown flag, leaves it in `names` and returns false.
bool ReadFlags(std::string_view& names, uint32_t& flags) {
  if (names.empty()) return true;
  for (;;) {
    const size_t comma = names.find(',');
    const std::string_view name = names.substr(0, comma);
    const auto* known = std::ranges::find(kScriptFlagNames, name, &FlagName::name);
    if (known == std::end(kScriptFlagNames)) {
      names = name;
      return false;
    }
    flags |= known->flag;
    if (comma == std::string_view::npos) return true;
    names.remove_prefix(comma + 1);
  }
}

std::unexpected<std::string> BadShebang(std::string what) {
  return std::unexpected(std::move(what));
}

}  // namespace

std::expected<Shebang, std::string> ReadShebang(std::string_view source) {
  if (!source.starts_with("#!")) return Shebang{};
  const size_t end = source.find('\n');
  if (end == std::string_view::npos) return BadShebang("Invalid script shebang");
  const std::optional<std::vector<std::string>> words = resp::SplitArgs(source.substr(0, end));
  if (!words || words->empty()) return BadShebang("Invalid engine in script shebang");
  if (words->front() != "#!lua") {
    return BadShebang("Unexpected engine in script shebang: " + words->front());
  }
  Shebang shebang{.flags = 0, .size = end};
  for (size_t i = 1; i < words->size(); ++i) {
    std::string_view option = (*words)[i];
    if (!option.starts_with("flags=")) {
      return BadShebang("Unknown lua shebang option: " + (*words)[i]);
    }
    option.remove_prefix(6);
    if (!ReadFlags(option, shebang.flags)) {
      return BadShebang("Unexpected flag in script shebang: " + commands::Excerpt(option));
    }
  }
  return shebang;
}

}  // namespace server::scripting
