// Small documents of "key=value" lines.
#pragma once

#include <string_view>

#include "base/parse_number.h"
#include "base/text.h"

namespace server {

// Calls `visit(key, value)` for each line; lines without '=' are skipped.
template <typename Visit>
void ForEachLine(std::string_view text, Visit&& visit) {
  while (!text.empty()) {
    const std::string_view line = base::TakePart(text, '\n');
    const size_t equals = line.find('=');
    if (equals != std::string_view::npos) visit(line.substr(0, equals), line.substr(equals + 1));
  }
}

// Calls `visit(part)` for each part between separators; none for an empty text.
template <typename Visit>
void ForEachPart(std::string_view text, char separator, Visit&& visit) {
  while (!text.empty()) {
    visit(base::TakePart(text, separator));
  }
}

}  // namespace server
