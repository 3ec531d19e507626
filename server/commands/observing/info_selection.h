// Decides which sections the arguments of INFO select.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace server {

// `sections` are the arguments in lower case.
inline bool SelectsSection(const std::vector<std::string>& sections, std::string_view name,
                           bool by_default) {
  if (sections.empty()) return by_default;
  return std::ranges::any_of(sections, [&](const std::string& section) {
    return section == name || section == "all" || section == "everything" ||
           (section == "default" && by_default);
  });
}

}  // namespace server
