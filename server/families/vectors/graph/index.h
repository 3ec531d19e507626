// Finds the nearest of many vectors, by an exact scan or in an HNSW graph (Malkov and Yashunin,
// 2018). A removed vector leaves nothing behind: its neighbors are linked to each other, and the
// last vector takes its slot.
//
// Of equal vectors, only one has ordinary links. The others are its copies: they form a chain of
// links of length 0 in the base layer. They would otherwise fill all link lists and searches.
//
// Changes are small steps that the owner combines, so that it can undo each of them:
//   add: Push, Connect     replace: Disconnect, SetRow, Connect     remove: Disconnect, Swap, Pop
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "server/families/vectors/graph/graph.h"
#include "server/families/vectors/graph/rows.h"
#include "server/families/vectors/graph/space.h"

namespace server::vectors {

inline constexpr uint32_t kDegreeMin = 4;
inline constexpr uint32_t kDegreeMax = 256;

struct Query {
  const char* row;
  size_t count;
  size_t breadth = 0;            // The paper's ef: how many results a graph search keeps.
  size_t visits_max = SIZE_MAX;  // Ends a graph search whose filter accepts few nodes.
};

using Accepts = base::FunctionRef<bool(Slot slot)>;

class Index {
 public:
  // `degree` is the paper's M. A node has up to twice as many links in the base layer.
  Index(const Space& space, uint32_t degree);

  const Space& space() const { return space_; }
  uint32_t degree() const { return degree_; }
  Slot size() const { return rows_.size(); }
  Slot entry() const { return entry_; }
  std::string_view row(Slot slot) const { return {rows_[slot], space_.row_bytes()}; }
  const Node& node(Slot slot) const { return graph_[slot]; }
  size_t memory_bytes() const { return rows_.memory_bytes() + graph_.memory_bytes(); }

  // Both return the nearest accepted vectors, nearest first. Search may miss some.
  std::vector<Neighbor> Scan(const Query& query, Accepts accepts) const;
  std::vector<Neighbor> Search(const Query& query, Accepts accepts) const;

  Node NewNode(uint64_t random) const;  // Without links, and of a random level.
  void Push(std::string_view row, Node node);
  void Connect(Slot slot, size_t breadth, BeforeChange before);
  void Disconnect(Slot slot, BeforeChange before);
  void SetRow(Slot slot, std::string_view row) { rows_.Set(slot, row); }
  void Swap(Slot a, Slot b, BeforeChange before);  // One of them must be disconnected.
  void Pop();

  void Defragment(Slot slot, storage::Mover& mover) {
    rows_.Defragment(slot, mover);
    graph_.Defragment(slot, mover);
  }

  // To undo Connect and Disconnect.
  void RestoreNode(Slot slot, Node node);
  void RestoreEntry(Slot slot) { entry_ = slot; }

  // For nodes that were pushed with links from outside. See Graph::Adopt.
  [[nodiscard]] bool Adopt(Adoption& adoption);
  [[nodiscard]] bool EndAdoption(const Adoption& adoption, Slot entry);

 private:
  enum class Purpose : uint8_t { kQuery, kLink };

  float Distance(const char* row, Slot slot, Purpose purpose) const {
    return purpose == Purpose::kQuery ? space_.Distance(row, rows_[slot])
                                      : space_.LinkDistance(row, rows_[slot]);
  }
  float Between(Slot a, Slot b) const { return space_.LinkDistance(rows_[a], rows_[b]); }
  bool IsCopy(Slot slot) const {
    return !graph_[slot].base.empty() && graph_[slot].base.back().distance == 0;
  }
  size_t Capacity(size_t layer) const { return layer == 0 ? 2 * degree_ : degree_; }
  bool HasRoom(Slot slot, size_t layer) const {
    return graph_[slot].layer(layer).size() < Capacity(layer);
  }

  Neighbor Descend(const char* row, size_t to_layer, Purpose purpose) const;
  std::vector<Neighbor> SearchLayer(const Query& query, Neighbor start, size_t layer,
                                    Purpose purpose, Accepts accepts) const;
  void WalkCopies(Slot from, std::vector<bool>& seen, Accepts go_on) const;
  void ConnectCopy(Slot slot, Slot original, BeforeChange before);
  bool HandOver(const Links& orphans, BeforeChange before);
  void ChooseLinks(Slot slot, const std::vector<Neighbor>& candidates, size_t layer,
                   BeforeChange before);
  bool MakeRoom(Neighbor at, size_t layer, BeforeChange before);
  void Repair(const Links& orphans, size_t layer, BeforeChange before);
  void Replenish(const Links& orphans, size_t layer, BeforeChange before);

  Space space_;
  uint32_t degree_;
  Slot entry_ = 0;  // Searches start here.
  Rows rows_;
  Graph graph_;
};

}  // namespace server::vectors
