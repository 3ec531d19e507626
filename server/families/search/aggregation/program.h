// Resolves the names in the clauses, and turns the clauses into stages.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/families/search/aggregation/stages.h"

namespace server::aggregation {

struct Property {
  enum class Origin : uint8_t { kComputed, kLoaded, kKey, kScore };
  enum class Form : uint8_t {
    kAsStored,
    kLowerCase,
    kMatches
  };  // For the last, see Value::FirstOf.

  std::string name;
  Origin origin = Origin::kComputed;
  std::string source = {};  // If it is loaded.
  Form form = Form::kAsStored;
};

struct Program {
  std::vector<Property> inputs;  // Of the rows that enter the first stage.
  std::vector<Property> outputs;
  std::vector<std::unique_ptr<Stage>> stages;  // At least one of them holds back all rows.
  std::optional<size_t> counted_stage;         // The last FILTER or GROUPBY.
  std::set<std::string> used_names;            // The properties that the stages read.
  bool is_grouped = false;
  bool ranks_by_distance = false;
  bool loads_all = false;
  bool sorts_as_hits = false;  // The first SORTBY uses the sort values of the hits.
};

// It sets the fields of `selection` that Pipeline::Plan names.
Result<Program> MakeProgram(const queries::Schema& schema, const queries::Query& query,
                            const Clauses& clauses, queries::Selection& selection);

}  // namespace server::aggregation
