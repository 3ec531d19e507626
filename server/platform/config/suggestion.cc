#include "server/platform/config/suggestion.h"

#include <algorithm>
#include <numeric>
#include <vector>

#include "base/ascii.h"
#include "server/platform/config/setting_table.h"

namespace server {
namespace {

constexpr size_t kMisspeltBytesMax = 64;  // No setting is close to a longer name.
constexpr std::string_view kProgramOptions[] = {"help", "version", "check-config"};

// Counts insertions, deletions, substitutions and swaps of neighbours.
size_t EditDistance(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  std::vector<size_t> previous = row;
  std::vector<size_t> before_previous = row;
  for (size_t i = 1; i <= a.size(); ++i) {
    before_previous.swap(previous);
    previous.swap(row);
    row[0] = i;
    for (size_t j = 1; j <= b.size(); ++j) {
      const size_t substituted = previous[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      row[j] = std::min({previous[j] + 1, row[j - 1] + 1, substituted});
      const bool swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
      if (swapped) row[j] = std::min(row[j], before_previous[j - 2] + 1);
    }
  }
  return row.back();
}

}  // namespace

std::string SuggestSetting(std::string_view misspelt, bool on_command_line) {
  if (misspelt.size() > kMisspeltBytesMax) return {};
  // The input may be "name=value".
  const std::string wanted = base::ToLower(misspelt.substr(0, misspelt.find('=')));
  std::string_view closest;
  size_t least = std::max<size_t>(wanted.size() / 3, 1) + 1;
  const auto is_closer = [&](std::string_view name) {
    const size_t distance = EditDistance(wanted, name);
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
