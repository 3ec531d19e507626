// The running form of the clauses. Each stage hands its rows to the next one.
#pragma once

#include <memory>
#include <vector>

#include "base/function_ref.h"
#include "server/families/search/aggregation/clauses.h"
#include "server/families/search/aggregation/expression.h"

namespace server::aggregation {

class Stage {
 public:
  using Sink = base::FunctionRef<Result<void>(Record& record)>;

  virtual ~Stage() = default;

  // Returns true if the record goes on to the next stage at once. Otherwise it may be moved from.
  virtual Result<bool> Push(Record& record, Budget& budget) = 0;
  // Hands on or drops the first of the rows that it holds. Returns false if it holds none.
  virtual Result<bool> FlushOne(Budget& /*budget*/, Sink /*sink*/) { return false; }
  virtual bool holds_rows() const { return false; }
  virtual void Clear() {}
};

struct SortColumn {
  size_t property = 0;
  bool descending = false;
  bool folds_case = false;
};

std::unique_ptr<Stage> NewApply(Expression expression, size_t property);
std::unique_ptr<Stage> NewFilter(Expression expression);
// Its rows have the values of `properties`, and then those of `reducers`.
std::unique_ptr<Stage> NewGroup(std::vector<size_t> properties, std::vector<Reducer> reducers);
// A record that comes with sort values is sorted by them. Without columns, it sorts by rank.
std::unique_ptr<Stage> NewSort(std::vector<SortColumn> columns, Window window);

}  // namespace server::aggregation
