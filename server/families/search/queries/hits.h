// What a query asks of each partition, and what it gets back. These travel between nodes, in the
// encoding of base/field_codec.h.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "server/families/search/queries/query.h"

namespace server::queries {

inline constexpr uint64_t kAllHits = UINT64_MAX;

struct Load {
  std::string source;  // A field of the schema, a distance, a hash field or a JSON path.
  std::string name;

  static auto Fields(auto& self) { return std::tie(self.source, self.name); }
};

struct Selection {
  QueryText query;
  std::vector<std::string> in_keys = {};  // Sorted. Empty: any key.
  bool scores = false;                    // Otherwise a hit's score may stay 0.
  std::string sort_by = {};               // A field of the schema or a distance. Empty: the score.
  bool descending = false;
  uint64_t count = 0;      // Of the best hits. With KNN, its k applies instead.
  bool loads_all = false;  // The distances, and then the hash's fields or the JSON text as `$`.
  std::vector<Load> loads = {};

  static auto Fields(auto& self) {
    return std::tie(self.query, self.in_keys, self.scores, self.sort_by, self.descending,
                    self.count, self.loads_all, self.loads);
  }
};

struct LoadedValue {
  std::string name;
  std::string text;
  bool is_number = false;  // A distance, a NUMERIC field, a JSON number or a boolean.

  static auto Fields(auto& self) { return std::tie(self.name, self.text, self.is_number); }
};

struct Hit {
  std::string key;
  double score = 0;
  float distance = 0;           // For KNN.
  bool has_sort_value = false;  // It is in one of the next two, and the other stays as it is.
  double sort_number = 0;
  std::string sort_text = {};
  std::vector<LoadedValue> values = {};  // Without those that the document lacks.

  static auto Fields(auto& self) {
    return std::tie(self.key, self.score, self.distance, self.has_sort_value, self.sort_number,
                    self.sort_text, self.values);
  }
};

inline size_t BytesOf(const Hit& hit) {
  size_t bytes = sizeof(hit) + hit.key.size() + hit.sort_text.size();
  for (const LoadedValue& value : hit.values)
    bytes += sizeof(value) + value.name.size() + value.text.size();
  return bytes;
}
inline constexpr std::string_view kHitsTooLarge = "ERR The result exceeds 512 MiB: lower LIMIT";

// A strict order of hits. Ties go by the key, so no result depends on the partitions.
enum class Order : uint8_t { kScore, kDistance, kAscending, kDescending };

// The order that decides which hits are kept.
inline Order OrderOf(const Selection& selection, const Query& query) {
  if (query.nearest) return Order::kDistance;
  if (selection.sort_by.empty()) return Order::kScore;
  return selection.descending ? Order::kDescending : Order::kAscending;
}

inline bool Precedes(Order order, const Hit& a, const Hit& b) {
  if (order == Order::kScore) return a.score != b.score ? a.score > b.score : a.key < b.key;
  if (order == Order::kDistance) return std::tie(a.distance, a.key) < std::tie(b.distance, b.key);
  if (a.has_sort_value != b.has_sort_value) return a.has_sort_value;
  const auto first = std::tie(a.sort_number, a.sort_text);
  const auto second = std::tie(b.sort_number, b.sort_text);
  return first == second ? a.key < b.key : (first < second) == (order == Order::kAscending);
}

// The input of BM25. The sums of all partitions give the scores that one server would give.
struct TextCounts {
  uint64_t documents = 0;
  uint64_t words = 0;
  // The documents with each word's stem, and then those with each exact word and tag.
  std::vector<uint64_t> matches = {};

  static auto Fields(auto& self) { return std::tie(self.documents, self.words, self.matches); }
};

}  // namespace server::queries
