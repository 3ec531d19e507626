// The vectors of one field. A new vector joins a flat list, which queries scan. With HNSW it later
// moves from there into the graph, so a write never waits for that. A JSON document may have
// several vectors, and is as near as the nearest of them.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory_resource>
#include <optional>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "server/families/search/indexes/window.h"
#include "server/families/search/queries/schema.h"
#include "server/families/vectors/graph/index.h"
#include "storage/types/mover.h"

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
  uint64_t vectors_per_document() const;  // The mean, rounded up. At least 1.
  uint64_t document_work() const { return vectors_per_document() * distance_work(); }

  std::optional<float> Distance(const char* row, Doc doc) const;  // Empty if it has no vector.
  // Both return sorted documents, each once. `query` counts vectors.
  std::vector<Doc> FlatDocuments() const;
  std::vector<Doc> SearchGraph(const vectors::Query& query,
                               base::FunctionRef<bool(Doc doc)> accepts) const;

  // Both return their work.
  uint64_t Set(Doc doc, std::string_view rows);  // Replaces all vectors of the document.
  uint64_t LinkOne();                            // Requires unlinked() > 0.

  void Defragment(Doc doc, storage::Mover& mover);

 private:
  static constexpr uint32_t kNowhere = UINT32_MAX;
  static constexpr uint32_t kInGraph = 1U << 31;

  struct Owner {
    Doc doc;
    uint32_t index;  // Among the document's vectors.
  };

  uint32_t CountVectors(Doc doc) const;
  uint32_t& PlaceOf(Owner owner);
  const char* RowAt(uint32_t place) const;
  uint64_t Remove(Owner owner);
  uint64_t Replace(Owner owner, std::string_view row);

  const queries::VectorOptions options_;
  uint64_t random_;
  // Of each document's first vector: a slot of `flat_`, or kInGraph and a slot.
  std::pmr::deque<uint32_t> places_;
  std::pmr::map<Doc, std::pmr::vector<uint32_t>> further_places_;
  size_t documents_ = 0;  // Those with a vector.
  vectors::Rows flat_;
  std::pmr::deque<Owner> flat_owners_;  // By slot, like `graph_owners_`.
  vectors::Index graph_;
  std::pmr::deque<Owner> graph_owners_;
};

}  // namespace server::indexes
