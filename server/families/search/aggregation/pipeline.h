// The steps of FT.AGGREGATE, which run on the node of the client. Hits stream through them in any
// order, so GROUPBY and SORTBY with MAX need memory only for their results.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/families/search/aggregation/program.h"
#include "server/families/search/queries/hits.h"

namespace server::aggregation {

struct Cell {
  enum class Kind : uint8_t { kNull, kText, kList };

  std::string name;
  Kind kind = Kind::kNull;
  std::string text = {};  // Numbers are formatted as Redis does.
  std::vector<std::string> list = {};
};
using Row = std::vector<Cell>;

struct Rows {
  uint64_t total = 0;  // Before LIMIT and MAX.
  std::vector<Row> rows = {};
  size_t bytes = 0;  // About their memory.
};

class Pipeline {
 public:
  Pipeline(const queries::Schema& schema);  // NOLINT(google-explicit-constructor)

  // If `args` begin with LOAD, GROUPBY, SORTBY, APPLY, FILTER, LIMIT or ADDSCORES, it takes that
  // clause and returns its number of words. It returns 0 for other words.
  queries::Result<size_t> TakeClause(queries::Words args);
  // Call it after the last clause. It checks the properties that the clauses name, and sets what
  // the partitions must deliver: `count`, `scores`, `loads` and `loads_all`, and `sort_by` where
  // they can do the work.
  queries::Result<void> Plan(const queries::Query& query, queries::Selection& selection);

  void set_memory(queries::QueryMemory& memory) { budget_.set_memory(memory); }

  // Both fail if an expression does, or if the rows that it holds exceed a limit.
  queries::Result<void> Push(queries::Hit hit);
  // `total` is the number of matches, which may be more than were pushed.
  queries::Result<Rows> Finish(uint64_t total);
  void Restart();  // Forgets all hits. After a failure, no other call is allowed before it.

 private:
  Record RecordOf(queries::Hit hit) const;
  queries::Result<void> Feed(size_t first_stage, Record& record);
  void Output(Record& record);

  const queries::Schema* schema_;
  Clauses clauses_;
  Program program_;
  Budget budget_;
  Rows rows_;
};

}  // namespace server::aggregation
