// The options of FT.HYBRID. Its two searches become ordinary queries.
#pragma once

#include <array>
#include <string>

#include "server/families/search/options.h"

namespace server::search {

inline constexpr std::string_view kHybridDistance = "__hybrid_distance";

struct HybridOptions {
  enum Side { kText, kVector };

  // These three are by Side.
  std::array<QueryOptions, 2> searches;
  std::array<std::string, 2> score_names;  // Empty: the score is not returned.
  std::array<double, 2> weights = {0.3, 0.7};

  std::string combined_name;
  bool is_linear = false;
  double rank_constant = 60;
  vectors::Metric metric = vectors::Metric::kCosine;
};

// `args` begin after the index. The clauses go to the pipeline. Tags only filter.
queries::Result<HybridOptions> ParseHybrid(const queries::Schema& schema, queries::Words args,
                                           aggregation::Pipeline& pipeline);

}  // namespace server::search
