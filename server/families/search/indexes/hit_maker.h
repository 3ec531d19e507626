// Gives a hit what the query asks to know of its document.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/families/search/indexes/key_table.h"
#include "server/families/search/indexes/matcher.h"

namespace server::indexes {

class HitMaker {
 public:
  HitMaker(const Contents& contents, const Step& step, const Matcher& matcher,
           MayAllocate may_allocate);

  uint64_t sort_work() const;  // For one document, like the next.
  uint64_t excerpt_work(uint64_t words) const;

  // Both need the hit's distance if the query has KNN.
  void SetSortValue(Doc doc, queries::Hit& hit) const;
  queries::Result<void> LoadValues(Doc doc, queries::Hit& hit) const;

 private:
  // Where a name leads. With none of these it is a field of a hash.
  struct Origin {
    bool is_distance = false;
    const queries::Field* field = nullptr;
    std::optional<json::Path> path = {};
  };

  Origin OriginOf(const std::string& name) const;
  Source SourceOf(Doc doc) const;
  std::optional<float> Distance(const std::string& name, Doc doc, const queries::Hit& hit) const;
  queries::Result<void> LoadAll(Doc doc, const Source& source,
                                std::vector<queries::LoadedValue>& values) const;
  queries::Result<void> Rewrite(Doc doc, const queries::Field& field,
                                queries::LoadedValue& value) const;

  const Contents& contents_;
  const Step& step_;
  const Matcher& matcher_;
  const MayAllocate may_allocate_;
  const std::vector<std::string> distance_names_;
  const Origin sort_origin_;
  const NumberColumn* sort_column_ = nullptr;
  std::vector<Origin> origins_;  // Of the selection's loads.
};

}  // namespace server::indexes
