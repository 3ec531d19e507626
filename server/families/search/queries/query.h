// The query language of FT.SEARCH and FT.AGGREGATE, parsed against a schema.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "server/families/search/queries/extras.h"
#include "server/families/search/queries/schema.h"

namespace server::queries {

struct Parameter {
  std::string name;
  std::string value;

  static auto Fields(auto& self) { return std::tie(self.name, self.value); }
};

// A query as the client has sent it.
struct QueryText {
  std::string text;
  std::vector<Parameter> parameters = {};
  uint32_t dialect = 1;
  bool verbatim = false;                    // Words do not match by their stems.
  std::vector<std::string> in_fields = {};  // The text fields for words that name none. Empty: all.
  Extras extras = {};

  static auto Fields(auto& self) {
    return std::tie(self.text, self.parameters, self.dialect, self.verbatim, self.in_fields,
                    self.extras);
  }
};

// A word or a tag, with its case folded unless the field is case-sensitive.
struct Term {
  enum class Match : uint8_t { kWhole, kPrefix, kSuffix, kInfix, kWildcard, kFuzzy };

  std::string text;  // Empty: the empty value of a field with INDEXEMPTY.
  Match match = Match::kWhole;
  uint8_t edits = 0;  // The Levenshtein distance that kFuzzy allows.
};

struct Condition {
  enum class Type : uint8_t {
    kEverything,
    kNothing,
    kAll,       // Of `children`.
    kAny,       // Of `children`.
    kNot,       // Has one child.
    kOptional,  // Matches everything. Its one child only adds to the score.
    kTags,      // The field has one of `terms`.
    kWord,      // One of the fields has the one term, or its stem if `stems` allows.
    kPhrase,    // One of the fields has `terms` in a row. Stop words take no position.
    kNumbers,   // The field has a number from `min` to `max`, both included.
    kCircle,    // The field has a point within `radius` meters.
    kSphere,    // The field's vector is within `radius` of `vector`.
    kMissing,   // The document lacks the field.
  };

  Type type = Type::kEverything;
  std::vector<Condition> children = {};
  std::vector<uint32_t> fields = {};  // Indexes in Schema::fields. One, except for text.
  std::vector<Term> terms = {};
  bool stems = false;  // A field with NOSTEM overrides it.
  double weight = 1;   // Multiplies the score.
  double min = 0;
  double max = 0;
  double longitude = 0;
  double latitude = 0;
  double radius = 0;
  std::vector<float> vector = {};
  std::string distance_name = {};  // Empty: the distance is not returned.
  Proximity proximity = {};        // Of kAll.
};

// KNN
struct Nearest {
  uint32_t field = 0;
  uint64_t count = 0;
  std::vector<float> vector = {};
  uint32_t breadth = 0;  // EF_RUNTIME, of the query or else of the field.
  bool exact = false;    // HYBRID_POLICY ADHOC_BF
  std::string distance_name = {};
};

struct Query {
  Condition filter;
  std::optional<Nearest> nearest;
  Extras extras = {};  // `filter` includes their ranges and proximity.

  bool HasText() const;                            // Words or phrases.
  bool HasTags() const;                            // Only they and text have scores.
  std::vector<std::string> DistanceNames() const;  // Of `nearest` and of the spheres.
};

Result<Query> ParseQuery(const Schema& schema, const QueryText& text);

}  // namespace server::queries
