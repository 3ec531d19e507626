// The definition of an index, as FT.CREATE gives it.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/families/json/path.h"
#include "server/families/vectors/graph/space.h"

namespace server::queries {

// An error is the text of an error reply.
template <typename T>
using Result = std::expected<T, std::string>;
using Words = std::span<const std::string_view>;

enum class FieldType : uint8_t { kTag, kNumeric, kText, kGeo, kVector };
enum class Component : uint8_t { kFloat32, kFloat64, kFloat16, kBFloat16, kInt8, kUint8 };

struct VectorOptions {
  bool has_graph = false;  // HNSW or SVS-VAMANA, and not FLAT.
  bool is_vamana = false;  // The same graph serves it.
  Component component = Component::kFloat32;
  uint32_t dimensions = 0;
  vectors::Metric metric = vectors::Metric::kCosine;
  uint32_t degree = 16;          // M
  uint32_t build_breadth = 200;  // EF_CONSTRUCTION
  uint32_t query_breadth = 10;   // EF_RUNTIME
};

struct Field {
  std::string path;           // A hash field or a JSON path.
  std::string name;           // As queries name it.
  json::Path json_path = {};  // In an index on JSON.
  FieldType type = FieldType::kTag;
  bool sortable = false;
  bool unnormalized = false;  // UNF: it sorts by its bytes, and not in lower case.
  bool no_index = false;
  bool index_empty = false;
  bool index_missing = false;
  bool case_sensitive = false;
  bool no_stem = false;
  bool suffix_trie = false;  // WITHSUFFIXTRIE, which changes no result.
  char separator = ',';      // 0: tags are not split, which is the default for JSON.
  double weight = 1;
  VectorOptions vector = {};
};

struct Schema {
  bool on_json = false;
  std::vector<std::string> prefixes;  // At least one, which may be empty.
  double score = 1;
  std::string language = "english";     // As libstemmer names it.
  std::vector<std::string> stop_words;  // Sorted, and in lower case.
  bool has_own_stop_words = false;
  // The positions of SKIPINITIALSCAN among the words. FT.CREATE refuses it, because each start
  // scans all keys. Stored and imported definitions may have it.
  std::vector<size_t> initial_scan_skips;
  bool indexes_all = false;  // Like the next two, it changes no result.
  bool no_offsets = false;
  bool no_fields = false;
  std::optional<Field> score_field;     // It overrides `score` for its document.
  std::optional<Field> language_field;  // The same for `language`.
  int64_t temporary_s = 0;              // 0: the index does not expire.
  std::vector<Field> fields;
  std::optional<std::string> filter;                      // See indexes::KeyFilter.
  bool no_highlights = false;                             // NOHL
  bool max_text_fields = false;                           // MAXTEXTFIELDS, which changes no result.
  std::map<std::string, std::set<std::string>> synonyms;  // The words of each group.
  std::map<std::string, std::set<std::string>> synonym_groups;  // The groups of each word.

  bool Covers(std::string_view key) const;
  bool IsStopWord(std::string_view word) const;
  const Field* Find(std::string_view name) const;  // Null if there is none.
  uint32_t IndexOf(const Field& field) const {
    return static_cast<uint32_t>(&field - fields.data());
  }
};

// As FT.CREATE spells them.
std::string_view NameOf(FieldType type);
std::string_view NameOf(Component component);
std::string_view NameOf(vectors::Metric metric);

// `args` follow the index's name.
Result<Schema> ParseSchema(Words args);

// Converts the bytes of a hash field or a parameter. It fails unless they have the right size and
// all components are finite as floats.
Result<std::vector<float>> DecodeVector(const VectorOptions& options, std::string_view bytes);

}  // namespace server::queries
