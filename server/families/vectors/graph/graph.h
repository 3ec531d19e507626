// The layered links of an HNSW index. Every link exists in both directions, so a node knows all
// nodes that point to it and can be removed without a trace. Index decides which links to make.
#pragma once

#include <cstddef>
#include <vector>

#include "base/function_ref.h"
#include "server/families/segmented_array.h"
#include "server/families/vectors/graph/rows.h"

namespace server::vectors {

inline constexpr size_t kLevelMax = 16;
inline constexpr size_t kLinksMax = 1024;  // Of one node in one layer.

// A node and its distance from another node or from a query.
struct Neighbor {
  Slot slot;
  float distance;

  bool operator<(const Neighbor& other) const {
    return distance != other.distance ? distance < other.distance : slot < other.slot;
  }
};

using Links = std::vector<Neighbor>;  // Nearest first.

struct Node {
  Links base;
  std::vector<Links> upper;

  size_t level() const { return upper.size(); }
  Links& layer(size_t index) { return index == 0 ? base : upper[index - 1]; }
  const Links& layer(size_t index) const { return index == 0 ? base : upper[index - 1]; }
};

// Is called before the links of a node change, so that the owner can save them.
using BeforeChange = base::FunctionRef<void(Slot slot)>;

// How far the links that came from outside have been checked.
struct Adoption {
  Slot checked = 0;
  size_t open_links = 0;       // They lead to nodes that are not checked yet.
  std::vector<Slot> unsorted;  // Another processor or program may have ordered links differently.
};

class Graph {
 public:
  const Node& operator[](Slot slot) const { return nodes_[slot]; }
  size_t memory_bytes() const { return link_bytes_ + nodes_.memory_bytes(); }
  bool AreLinked(Slot a, Slot b, size_t layer) const;

  void Link(Slot from, Neighbor to, size_t layer, BeforeChange before);
  void Unlink(Slot a, Slot b, size_t layer, BeforeChange before);
  // Exchanges the numbers of two nodes, of which one has no links.
  void Swap(Slot a, Slot b, BeforeChange before);
  void Pop();  // The last node must have no links.

  // These two do not add or remove the reverse links.
  void Push(Node node);
  void Set(Slot slot, Node node);

  void Defragment(Slot slot, storage::Mover& mover);

  // Checks the links of the nodes that were pushed since the last call, and gives them distances.
  [[nodiscard]] bool Adopt(Adoption& adoption, base::FunctionRef<float(Slot a, Slot b)> distance);
  [[nodiscard]] bool EndAdoption(const Adoption& adoption);  // Only this changes the links' order.

 private:
  void AddHalf(Slot from, Neighbor to, size_t layer);

  SegmentedArray<Node> nodes_;
  size_t link_bytes_ = 0;
};

}  // namespace server::vectors
