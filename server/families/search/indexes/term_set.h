// The terms of a table that one term of a query stands for.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "server/families/search/indexes/dictionary.h"
#include "server/families/search/queries/pattern.h"

namespace server::indexes {

struct TermSet {
  std::vector<TermId> ids;      // Sorted, like `by_stem`.
  std::vector<TermId> by_stem;  // They do not count in a field with NOSTEM.
  std::string stem;
  std::vector<queries::Pattern> patterns;  // Those with too many terms to list them.
  uint64_t pattern_work = 0;               // To compare one term with them.
  std::optional<size_t> count_index;       // In TextCounts::matches, for a whole word.
  std::vector<bool> bitmap;                // Empty, or `ids` again, counted from the first.

  // Call it after adding ids. A prefix stands for many terms, among which each word of each
  // document is looked up.
  void Seal() {
    constexpr size_t kIdsMin = 4;
    constexpr size_t kBitsPerIdMax = 4096;
    std::ranges::sort(ids);
    ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
    if (ids.size() < kIdsMin || ids.back() - ids.front() > ids.size() * kBitsPerIdMax) return;
    bitmap.resize(ids.back() - ids.front() + 1);
    for (const TermId id : ids) bitmap[id - ids.front()] = true;
  }

  bool Has(TermId id) const {  // In `ids`.
    if (bitmap.empty()) return std::ranges::binary_search(ids, id);
    const TermId offset = id - ids.front();  // A lower id wraps around.
    return offset < bitmap.size() && bitmap[offset];
  }
};

}  // namespace server::indexes
