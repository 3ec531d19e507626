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

constexpr float kOpenLink = -1;  // The distance until the other end is checked.

void NoteIfUnsorted(Slot slot, const Links& links, Adoption& adoption) {
  if (std::ranges::find(links, kOpenLink, &Neighbor::distance) != links.end()) return;
  if (!std::is_sorted(links.begin(), links.end())) adoption.unsorted.push_back(slot);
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
  nodes_.Push(std::move(node));
}

void Graph::Pop() {
  assert(nodes_.back().base.empty());
  link_bytes_ -= LinkBytes(nodes_.back());
  nodes_.Pop();
}

void Graph::Set(Slot slot, Node node) {
  link_bytes_ += LinkBytes(node) - LinkBytes(nodes_[slot]);
  nodes_[slot] = std::move(node);
}

void Graph::Defragment(Slot slot, storage::Mover& mover) {
  nodes_.Defragment(slot, mover);
  Node& node = nodes_[slot];
  mover.Elements(node.upper);
  for (size_t layer = 0; layer <= node.level(); ++layer) mover.Elements(node.layer(layer));
}

// The later end of a link closes it. A repeated link finds its reverse closed, or stays open.
bool Graph::Adopt(Adoption& adoption, base::FunctionRef<float(Slot a, Slot b)> distance) {
  for (Slot& slot = adoption.checked; slot < nodes_.size(); ++slot) {
    for (size_t layer = 0; layer <= nodes_[slot].level(); ++layer) {
      for (Neighbor& link : nodes_[slot].layer(layer)) {
        if (link.slot > slot) {
          link.distance = kOpenLink;
          ++adoption.open_links;
          continue;
        }
        if (link.slot == slot || nodes_[link.slot].level() < layer) return false;
        Links& theirs = nodes_[link.slot].layer(layer);
        const auto reverse = std::ranges::find(theirs, slot, &Neighbor::slot);
        if (reverse == theirs.end() || reverse->distance != kOpenLink) return false;
        link.distance = reverse->distance = distance(link.slot, slot);
        --adoption.open_links;
        NoteIfUnsorted(link.slot, theirs, adoption);
      }
      NoteIfUnsorted(slot, nodes_[slot].layer(layer), adoption);
    }
  }
  return true;
}

bool Graph::EndAdoption(const Adoption& adoption) {
  assert(adoption.checked == nodes_.size());
  for (const Slot slot : adoption.unsorted) {
    for (size_t layer = 0; layer <= nodes_[slot].level(); ++layer)
      std::sort(nodes_[slot].layer(layer).begin(), nodes_[slot].layer(layer).end());
  }
  return adoption.open_links == 0;
}

}  // namespace server::vectors
