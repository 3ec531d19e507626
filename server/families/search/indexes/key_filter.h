// The FILTER of FT.CREATE: an expression that decides which keys an index has.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "server/families/search/aggregation/expression.h"
#include "server/families/search/indexes/source.h"

namespace server::indexes {

class KeyFilter {
 public:
  // The schema must outlive the result, which accepts all keys if the schema has no filter.
  static queries::Result<KeyFilter> Compile(const queries::Schema& schema);

  // It adds to `work`, in the unit of Step::work.
  queries::Result<bool> Accepts(std::string_view key, const Source& source, uint64_t& work);
  std::span<const std::string> names() const { return names_; }  // Those that it reads.

 private:
  explicit KeyFilter(const queries::Schema& schema) : schema_(&schema) {}

  queries::Result<aggregation::Value> Read(const std::string& name, const Source& source) const;

  const queries::Schema* schema_;
  std::vector<std::string> names_;
  std::optional<aggregation::Expression> expression_;
};

}  // namespace server::indexes
