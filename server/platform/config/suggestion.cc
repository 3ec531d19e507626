#include "server/platform/config/suggestion.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/edit_distance.h"
#include "server/platform/config/setting_table.h"

namespace server {
namespace {

constexpr size_t kMisspeltBytesMax = 64;  // No setting is close to a longer name.
constexpr std::string_view kProgramOptions[] = {"help", "version", "check-config"};

}  // namespace

std::string SuggestSetting(std::string_view misspelt, bool on_command_line) {
  if (misspelt.size() > kMisspeltBytesMax) return {};
  // The input may be "name=value".
  const std::string wanted = base::ToLower(misspelt.substr(0, misspelt.find('=')));
  std::string_view closest;
  size_t least = std::max<size_t>(wanted.size() / 3, 1) + 1;
  const auto is_closer = [&](std::string_view name) {
    const size_t distance = base::EditDistance(wanted, name);
    if (name.empty() || distance >= least) return false;
    closest = name;
    least = distance;
    return true;
  };
  for (const Setting& setting : AllSettings()) {
    is_closer(setting.name);
    is_closer(setting.alias);
  }
  is_closer("include");
  if (on_command_line && std::ranges::count_if(kProgramOptions, is_closer) > 0) {
    return ". Did you mean '--" + std::string(closest) + "', as the first argument?";
  }
  if (closest.empty()) return {};
  const bool has_equals = wanted.size() < misspelt.size();
  return ". Did you mean '" + std::string(closest) +
         (has_equals ? "', with a space before its value?" : "'?");
}

}  // namespace server
