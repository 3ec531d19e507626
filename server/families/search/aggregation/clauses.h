// The clauses of FT.AGGREGATE as the client has written them. Names have lost their `@`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/families/search/aggregation/reducers.h"

namespace server::aggregation {

// The rows from `begin` up to `end`, which is excluded.
struct Window {
  uint64_t begin = 0;
  uint64_t end = queries::kAllHits;

  Window Then(Window inner) const;  // Applies `inner` to the rows of this window.
};

struct SortKey {
  std::string property;
  bool descending = false;
};

struct Reduction {
  Reducer::Type type = Reducer::Type::kCount;
  std::string property = {};  // Empty for COUNT.
  std::optional<SortKey> by = {};
  double argument = 0;
  std::string name = {};
};

struct Clause {
  enum class Type : uint8_t { kApply, kFilter, kGroup, kSort };  // LIMIT sorts by no key.

  Type type = Type::kApply;
  std::string expression = {};
  std::string name = {};
  std::vector<SortKey> keys = {};  // Also the properties of GROUPBY.
  std::vector<Reduction> reductions = {};
  Window window = {};
};

struct Clauses {
  // Like Pipeline::TakeClause.
  Result<size_t> Take(queries::Words args);

  bool adds_scores = false;
  bool loads_all = false;
  std::vector<queries::Load> loads;
  std::vector<Clause> steps;
  std::optional<std::vector<std::string>> fused_scores;  // See Pipeline::PlanFused.
};

}  // namespace server::aggregation
