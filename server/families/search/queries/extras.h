// The options of a command that change how its query matches, scores and shows documents.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace server::queries {

enum class Scoring : uint8_t {
  kBm25,
  kBm25Tanh,
  kTfIdf,
  kTfIdfByLength,
  kDisMax,
  kDocument,
  kOldBm25
};

inline constexpr uint32_t kAnySlop = UINT32_MAX;

// Where the words of an intersection must be.
struct Proximity {
  std::optional<uint32_t> slop = {};  // The most other words between them.
  bool in_order = false;

  bool is_set() const { return slop || in_order; }
  static auto Fields(auto& self) { return std::tie(self.slop, self.in_order); }
};

// FILTER has two values, and GEOFILTER four.
struct RangeOption {
  std::string field;
  std::vector<std::string> values;

  static auto Fields(auto& self) { return std::tie(self.field, self.values); }
};

struct Highlight {
  std::vector<std::string> fields = {};  // Sorted. Empty: all text fields.
  std::string open = "<b>";
  std::string close = "</b>";

  static auto Fields(auto& self) { return std::tie(self.fields, self.open, self.close); }
};

struct Summary {
  std::vector<std::string> fields = {};  // As in Highlight.
  uint32_t fragments = 3;
  uint32_t words = 20;  // Of one fragment.
  std::string separator = "... ";

  static auto Fields(auto& self) {
    return std::tie(self.fields, self.fragments, self.words, self.separator);
  }
};

struct Extras {
  std::vector<RangeOption> ranges = {};
  Proximity proximity = {};  // Of each intersection.
  Scoring scoring = Scoring::kBm25;
  uint32_t tanh_factor = 4;
  std::optional<Highlight> highlight = {};
  std::optional<Summary> summary = {};
  bool shows_sort_field = false;  // It precedes the other fields of Selection::loads_all.
  // The index of a field. The keys of the hits are then the tags that the matches have in it.
  std::optional<uint32_t> lists_tags = {};
  std::string language = {};  // Of the query's words. Empty: that of the index.
  bool scores_tags = true;

  static auto Fields(auto& self) {
    return std::tie(self.ranges, self.proximity, self.scoring, self.tanh_factor, self.highlight,
                    self.summary, self.shows_sort_field, self.lists_tags, self.language,
                    self.scores_tags);
  }
};

}  // namespace server::queries
