// The options of FT.SEARCH and FT.AGGREGATE.
#pragma once

#include <cstdint>

#include "server/families/search/aggregation/pipeline.h"
#include "server/families/search/gathering.h"

namespace server::search {

inline constexpr uint64_t kResultsMax = 1'000'000;  // OFFSET and count together, as in Redis.

struct QueryOptions {
  queries::Selection selection;
  queries::Query query;
  int64_t timeout_ms = kDefaultTimeoutMs;

  // Of FT.SEARCH.
  uint64_t offset = 0;
  uint64_t limit = 10;
  bool with_content = true;
  bool with_scores = false;
  bool with_sort_keys = false;
  bool sorts_by_text = false;
  bool divides_by_best_score = false;

  // Of FT.AGGREGATE.
  bool with_cursor = false;
  uint64_t page_rows = 1000;
  uint64_t cursor_idle_ms = 300'000;

  std::string SortKeyOf(const queries::Hit& hit) const;  // For WITHSORTKEYS.
};

struct QueryDefaults {
  uint32_t dialect = 1;
  bool scores_tags = true;
};

// `args` begin with the query.
queries::Result<QueryOptions> ParseSearch(const queries::Schema& schema, queries::Words args,
                                          const QueryDefaults& defaults = {});
queries::Result<QueryOptions> ParseAggregate(const queries::Schema& schema, queries::Words args,
                                             aggregation::Pipeline& pipeline,
                                             const QueryDefaults& defaults = {});

}  // namespace server::search
