// Finds and ranks the entries for FT.SUGGET. docs/data/suggestions.md has the scores.
#pragma once

#include <string_view>
#include <vector>

#include "server/families/search/suggestions/dictionary.h"

namespace server::suggestions {

struct Request {
  std::string_view prefix;  // In lower case.
  bool is_fuzzy = false;
  size_t count = 5;  // At least 1.
};

// Returns the best entry first. Each has its score for this request.
std::vector<Entry> Complete(const Dictionary& dictionary, const Request& request);

}  // namespace server::suggestions
