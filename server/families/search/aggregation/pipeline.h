// The steps of FT.AGGREGATE, which run on the node of the client. Hits stream through them in any
// order, so GROUPBY and SORTBY with MAX need memory only for their results.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/function_ref.h"
#include "server/families/search/aggregation/entry_queue.h"
#include "server/families/search/aggregation/program.h"
#include "server/families/search/queries/hits.h"

namespace server::aggregation {

struct Cell {
  enum class Kind : uint8_t { kNull, kText, kList };

  std::string name;
  Kind kind = Kind::kNull;
  std::string text = {};  // Numbers are formatted as Redis does.
  std::vector<std::string> list = {};

  static auto Fields(auto& self) { return std::tie(self.name, self.kind, self.text, self.list); }
};
using Row = std::vector<Cell>;

struct Rows {
  uint64_t total = 0;  // Before LIMIT and MAX.
  std::vector<Row> rows = {};
  EntryQueue entries = {};  // For a cursor, instead of `rows`.
};

class Pipeline {
 public:
  enum class Output : uint8_t { kRows, kEncodedRows, kKeys };

  Pipeline(const queries::Schema& schema);  // NOLINT(google-explicit-constructor)

  // If `args` begin with LOAD, GROUPBY, SORTBY, APPLY, FILTER, LIMIT or ADDSCORES, it takes that
  // clause and returns its number of words. It returns 0 for other words.
  queries::Result<size_t> TakeClause(queries::Words args);
  // Call it after the last clause. It checks the properties that the clauses name, and sets what
  // the partitions must deliver: `count`, `scores`, `loads` and `loads_all`, and `sort_by` where
  // they can do the work.
  queries::Result<void> Plan(const queries::Query& query, queries::Selection& selection);
  // Instead of Plan, for FT.HYBRID, which adds values with these names to its hits. The result has
  // only the loads.
  queries::Result<queries::Selection> PlanFused(std::vector<std::string> score_names);
  // After Plan, for a cursor. It raises the limits of rows and bytes. If each row depends on only
  // its document, the result is the keys for RowOf, and `selection` loads only what the clauses
  // read.
  Output PlanCursor(queries::Selection& selection);

  void set_memory(queries::QueryMemory& memory) { budget_.set_memory(memory); }

  // These fail if an expression does, or if the rows that it holds exceed a limit.
  queries::Result<void> Push(queries::Hit hit);
  // Pushes hits for a short time. Returns false once `next` has no more.
  queries::Result<bool> PushSome(base::FunctionRef<std::optional<queries::Hit>()> next);
  // Does a short part of the work of Finish, and returns true if more is left.
  queries::Result<bool> FinishSome();
  // Runs only APPLY and FILTER on the hit. Its row counts as held until Restart.
  queries::Result<std::optional<Row>> RowOf(queries::Hit hit);
  // `total` is the number of matches, which may be more than were pushed.
  queries::Result<Rows> Finish(uint64_t total);
  void Restart();  // Forgets all hits. After a failure, no other call is allowed before it.

 private:
  Record RecordOf(queries::Hit hit) const;
  queries::Result<void> Feed(size_t first_stage, Record& record);
  queries::Result<bool> FlushOne();
  Row Show(Record& record);
  void Hold(const Row& row);
  queries::Result<void> Emit(Record& record);

  const queries::Schema* schema_;
  Clauses clauses_;
  Program program_;
  Budget budget_;
  Output output_ = Output::kRows;
  size_t flushed_stages_ = 0;
  Rows rows_;
};

}  // namespace server::aggregation
