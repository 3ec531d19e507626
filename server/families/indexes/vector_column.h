// The vectors of one field. A new vector joins a flat list, which queries scan. With HNSW it later
// moves from there into the graph, so a write never waits for that.
#pragma once

#include <cstdint>
#include <deque>
#include <memory_resource>
#include <span>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "server/families/indexes/window.h"
#include "server/families/queries/schema.h"
#include "server/families/vectors/index.h"

namespace server::indexes {

class VectorColumn {
 public:
  VectorColumn(const queries::VectorOptions& options, std::pmr::memory_resource& memory,
               uint64_t seed);

  const vectors::Space& space() const { return graph_.space(); }
  uint64_t distance_work() const { return 10 + options_.dimensions / 4; }
  uint64_t SearchWork(uint64_t breadth) const {  // Of a search in the graph.
    return (breadth + 8) * options_.degree * 2 * distance_work();
  }
  size_t own_bytes() const { return flat_.memory_bytes() + graph_.memory_bytes(); }
  size_t linked() const { return graph_.size(); }
  size_t unlinked() const { return options_.has_graph ? flat_.size() : 0; }
  const std::pmr::deque<Doc>& flat_documents() const { return flat_docs_; }

  const char* RowOf(Doc doc) const;  // Null if it has none. Valid until the next change.
  std::vector<Doc> SearchGraph(const vectors::Query& query,
                               base::FunctionRef<bool(Doc doc)> accepts) const;

  // Both return their work.
  uint64_t Set(Doc doc, std::string_view row);  // An empty row removes the vector.
  uint64_t LinkOne();                           // Requires unlinked() > 0.

 private:
  static constexpr uint32_t kNowhere = UINT32_MAX;
  static constexpr uint32_t kInGraph = 1U << 31;

  uint64_t Remove(Doc doc);

  const queries::VectorOptions options_;
  uint64_t random_;
  std::pmr::deque<uint32_t> places_;  // By document: a slot of `flat_`, or kInGraph and a slot.
  vectors::Rows flat_;
  std::pmr::deque<Doc> flat_docs_;  // By slot, like `graph_docs_`.
  vectors::Index graph_;
  std::pmr::deque<Doc> graph_docs_;
};

}  // namespace server::indexes
