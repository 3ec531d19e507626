#include "server/families/vectors/graph/graph.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace server::vectors {
namespace {

size_t LinkBytes(const Node& node) {
  size_t bytes = HeapBytes(node.base) + HeapBytes(node.upper);
  for (const Links& links : node.upper) bytes += HeapBytes(links);
  return bytes;
}

Links::iterator FindLink(Links& links, Slot slot) {
  const auto found = std::find_if(links.begin(), links.end(),
                                  [&](const Neighbor& link) { return link.slot == slot; });
  assert(found != links.end());  // Links exist in both directions.
  return found;
}

}  // namespace

bool Graph::AreLinked(Slot a, Slot b, size_t layer) const {
  for (const Neighbor& link : nodes_[a].layer(layer)) {
    if (link.slot == b) return true;
  }
  return false;
}

void Graph::AddHalf(Slot from, Neighbor to, size_t layer) {
  Links& links = nodes_[from].layer(layer);
  link_bytes_ -= HeapBytes(links);
  if (links.size() == links.capacity()) links.reserve(links.size() / 8 * 8 + 8);
  link_bytes_ += HeapBytes(links);
  links.insert(std::upper_bound(links.begin(), links.end(), to), to);
}

void Graph::Link(Slot from, Neighbor to, size_t layer, BeforeChange before) {
  assert(from != to.slot);
  before(from);
  before(to.slot);
  AddHalf(from, to, layer);
  AddHalf(to.slot, {from, to.distance}, layer);
}

void Graph::Unlink(Slot a, Slot b, size_t layer, BeforeChange before) {
  before(a);
  before(b);
  nodes_[a].layer(layer).erase(FindLink(nodes_[a].layer(layer), b));
  nodes_[b].layer(layer).erase(FindLink(nodes_[b].layer(layer), a));
}

void Graph::Swap(Slot a, Slot b, BeforeChange before) {
  if (a == b) return;
  const auto renumber = [&](Slot from, Slot to) {
    before(from);
    for (size_t layer = 0; layer <= nodes_[from].level(); ++layer) {
      for (const Neighbor& link : nodes_[from].layer(layer)) {
        before(link.slot);
        Links& links = nodes_[link.slot].layer(layer);
        FindLink(links, from)->slot = to;
        std::sort(links.begin(), links.end());  // The number breaks ties.
      }
    }
  };
  renumber(a, b);
  renumber(b, a);
  std::swap(nodes_[a], nodes_[b]);
}

void Graph::Push(Node node) {
  link_bytes_ += LinkBytes(node);
  FitCapacity(nodes_);
  nodes_.push_back(std::move(node));
}

void Graph::Pop() {
  assert(nodes_.back().base.empty());
  link_bytes_ -= LinkBytes(nodes_.back());
  nodes_.pop_back();
  FitCapacity(nodes_);
}

void Graph::Set(Slot slot, Node node) {
  link_bytes_ += LinkBytes(node) - LinkBytes(nodes_[slot]);
  nodes_[slot] = std::move(node);
}

bool Graph::Adopt(base::FunctionRef<float(Slot a, Slot b)> distance) {
  const auto same_slot = [](const Neighbor& a, const Neighbor& b) { return a.slot == b.slot; };
  for (Slot slot = 0; slot < nodes_.size(); ++slot) {
    for (size_t layer = 0; layer <= nodes_[slot].level(); ++layer) {
      Links& links = nodes_[slot].layer(layer);
      for (Neighbor& link : links) {
        if (link.slot >= nodes_.size() || link.slot == slot) return false;
        if (nodes_[link.slot].level() < layer || !AreLinked(link.slot, slot, layer)) return false;
        link.distance = link.slot > slot ? distance(slot, link.slot)
                                         : FindLink(nodes_[link.slot].layer(layer), slot)->distance;
      }
      std::sort(links.begin(), links.end());
      if (std::adjacent_find(links.begin(), links.end(), same_slot) != links.end()) return false;
    }
  }
  return true;
}

}  // namespace server::vectors
