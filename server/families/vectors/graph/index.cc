#include "server/families/vectors/graph/index.h"

#include <algorithm>
#include <bitset>
#include <cassert>
#include <numeric>
#include <optional>
#include <utility>

namespace server::vectors {
namespace {

// Keeps the nearest of the nodes that it is offered.
class Nearest {
 public:
  explicit Nearest(size_t count) : count_(count) { assert(count > 0); }

  bool Wants(float distance) const { return heap_.size() < count_ || distance < heap_[0].distance; }
  bool IsBeyond(float distance) const {
    return heap_.size() == count_ && distance > heap_[0].distance;
  }
  void Add(Neighbor neighbor) {
    if (heap_.size() == count_) {
      std::pop_heap(heap_.begin(), heap_.end());
      heap_.pop_back();
    }
    heap_.push_back(neighbor);
    std::push_heap(heap_.begin(), heap_.end());
  }
  std::vector<Neighbor> Take() {
    std::sort(heap_.begin(), heap_.end());
    return std::move(heap_);
  }

 private:
  size_t count_;
  std::vector<Neighbor> heap_;
};

// Tells whether two other links, neither of them longer, join the ends of one of a node's links.
class Detours {
 public:
  explicit Detours(const Links& from) : from_(from) {
    for (const Neighbor& link : from) maybe_linked_[link.slot % maybe_linked_.size()] = true;
  }

  bool Exists(const Links& to, float distance) const {
    for (const Neighbor& second : to) {
      if (second.distance > distance) break;
      if (!maybe_linked_[second.slot % maybe_linked_.size()]) continue;
      for (const Neighbor& first : from_) {
        if (first.distance > distance) break;
        if (first.slot == second.slot) return true;
      }
    }
    return false;
  }

 private:
  const Links& from_;
  std::bitset<2048> maybe_linked_;
};

}  // namespace

Index::Index(const Space& space, uint32_t degree)
    : space_(space), degree_(degree), rows_(space.row_bytes()) {
  assert(degree >= kDegreeMin && degree <= kDegreeMax);
}

std::vector<Neighbor> Index::Scan(const Query& query, Accepts accepts) const {
  Nearest nearest(query.count);
  for (Slot slot = 0; slot < size(); ++slot) {
    const float distance = space_.Distance(query.row, rows_[slot]);
    if (nearest.Wants(distance) && accepts(slot)) nearest.Add({slot, distance});
  }
  return nearest.Take();
}

std::vector<Neighbor> Index::Search(const Query& query, Accepts accepts) const {
  // A graph search would compute the distances of most vectors anyway.
  if (size() / 4 <= std::max(query.count, query.breadth)) return Scan(query, accepts);
  return SearchLayer(query, Descend(query.row, 0, Purpose::kQuery), 0, Purpose::kQuery, accepts);
}

// Searches the layers above `to_layer`. The paper's greedy walk may end in the wrong cluster, which
// the base layer cannot leave if the cluster is larger than the search's breadth.
Neighbor Index::Descend(const char* row, size_t to_layer, Purpose purpose) const {
  const Query query = {.row = row, .count = 1, .breadth = 8};
  Neighbor best = {entry_, Distance(row, entry_, purpose)};
  for (size_t layer = graph_[entry_].level(); layer > to_layer; --layer)
    best = SearchLayer(query, best, layer, purpose, [](Slot) { return true; })[0];
  return best;
}

// Calls `go_on` for the unseen nodes that links of length 0 lead to, until it returns false.
void Index::WalkCopies(Slot from, std::vector<bool>& seen, Accepts go_on) const {
  for (std::vector<Slot> pending = {from}; !pending.empty();) {
    const Links& links = graph_[pending.back()].base;
    pending.pop_back();
    for (const Neighbor& link : links) {
      if (link.distance != 0) break;
      if (seen[link.slot]) continue;
      seen[link.slot] = true;
      if (!go_on(link.slot)) return;
      pending.push_back(link.slot);
    }
  }
}

// Algorithm 2 of the paper. Nodes that the filter refuses still lead to others.
std::vector<Neighbor> Index::SearchLayer(const Query& query, Neighbor start, size_t layer,
                                         Purpose purpose, Accepts accepts) const {
  const auto farther = [](const Neighbor& a, const Neighbor& b) { return a.distance > b.distance; };
  Nearest nearest(std::max(query.count, query.breadth));
  Nearest copies(query.count);  // They are results, but do not narrow the search.
  std::vector<Neighbor> frontier = {start};
  std::vector<bool> seen(size());
  std::vector<Slot> fresh;
  seen[start.slot] = true;
  if (accepts(start.slot)) nearest.Add(start);

  for (size_t visits = 0; !frontier.empty() && visits < query.visits_max; ++visits) {
    std::pop_heap(frontier.begin(), frontier.end(), farther);
    const Neighbor current = frontier.back();
    frontier.pop_back();
    if (nearest.IsBeyond(current.distance)) break;

    fresh.clear();
    bool has_copies = false;
    for (const Neighbor& link : graph_[current.slot].layer(layer)) {
      if (seen[link.slot]) continue;
      if (link.distance == 0 && IsCopy(link.slot)) {
        has_copies = true;
        continue;
      }
      seen[link.slot] = true;
      if (fresh.empty()) rows_.Prefetch(link.slot);
      fresh.push_back(link.slot);
    }
    if (has_copies && layer == 0 && purpose == Purpose::kQuery) {
      WalkCopies(current.slot, seen, [&](Slot copy) {
        if (!copies.Wants(current.distance)) return false;
        if (accepts(copy)) copies.Add({copy, current.distance});
        return ++visits < query.visits_max;
      });
    }
    if (!frontier.empty()) __builtin_prefetch(graph_[frontier[0].slot].layer(layer).data());
    for (size_t i = 0; i < fresh.size(); ++i) {
      if (i + 1 < fresh.size()) rows_.Prefetch(fresh[i + 1]);
      const Neighbor next = {fresh[i], Distance(query.row, fresh[i], purpose)};
      if (!nearest.Wants(next.distance)) continue;
      __builtin_prefetch(&graph_[next.slot]);
      frontier.push_back(next);
      std::push_heap(frontier.begin(), frontier.end(), farther);
      if (accepts(next.slot)) nearest.Add(next);
    }
  }
  for (const Neighbor& copy : copies.Take()) {
    if (nearest.Wants(copy.distance)) nearest.Add(copy);
  }
  std::vector<Neighbor> found = nearest.Take();
  found.resize(std::min(found.size(), query.count));
  return found;
}

Node Index::NewNode(uint64_t random) const {
  size_t level = 0;
  for (; random % degree_ == 0 && level < kLevelMax; random /= degree_) ++level;
  return {.base = {}, .upper = std::vector<Links>(level)};
}

void Index::Push(std::string_view row, Node node) {
  rows_.Push(row);
  graph_.Push(std::move(node));
}

void Index::Pop() {
  rows_.Pop();
  graph_.Pop();
}

void Index::Swap(Slot a, Slot b, BeforeChange before) {
  rows_.Swap(a, b);
  graph_.Swap(a, b, before);
  if (entry_ == a || entry_ == b) entry_ = entry_ == a ? b : a;
}

void Index::RestoreNode(Slot slot, Node node) { graph_.Set(slot, std::move(node)); }

bool Index::Adopt(Adoption& adoption) {
  return graph_.Adopt(adoption, [&](Slot a, Slot b) { return Between(a, b); });
}

bool Index::EndAdoption(const Adoption& adoption, Slot entry) {
  entry_ = entry;
  if (entry >= size() || !graph_.EndAdoption(adoption)) return false;
  if (!IsCopy(entry)) return true;
  std::vector<bool> seen(size());  // A search that starts at a copy would find only copies.
  WalkCopies(entry, seen, [&](Slot slot) {
    if (!IsCopy(slot)) entry_ = slot;
    return entry_ == entry;
  });
  return true;
}

void Index::Connect(Slot slot, size_t breadth, BeforeChange before) {
  if (size() == 1) return;
  assert(slot != entry_);
  const size_t level = graph_[slot].level();
  const size_t top = graph_[entry_].level();
  const Query query = {.row = rows_[slot], .count = std::max<size_t>(breadth, degree_)};
  Neighbor start = Descend(query.row, level, Purpose::kLink);
  std::vector<std::vector<Neighbor>> found(std::min(level, top) + 1);
  for (size_t layer = found.size(); layer-- > 0 && start.distance != 0;) {
    found[layer] = SearchLayer(query, start, layer, Purpose::kLink, [](Slot) { return true; });
    start = found[layer][0];
  }
  if (start.distance == 0) return ConnectCopy(slot, start.slot, before);
  for (size_t layer = 0; layer < found.size(); ++layer) {
    ChooseLinks(slot, found[layer], layer, before);
  }
  if (level > top) entry_ = slot;
}

// Puts the node at the front of the chain. The original may so exceed its capacity by one link.
void Index::ConnectCopy(Slot slot, Slot original, BeforeChange before) {
  before(slot);
  graph_.Set(slot, {});
  const Links& links = graph_[original].base;
  if (!links.empty() && links[0].distance == 0) {
    const Neighbor next = links[0];
    graph_.Unlink(original, next.slot, 0, before);
    graph_.Link(slot, next, 0, before);
  }
  graph_.Link(slot, {original, 0}, 0, before);
}

// Algorithm 4 of the paper: skip a candidate that is nearer to a chosen one than to the new node.
void Index::ChooseLinks(Slot slot, const std::vector<Neighbor>& candidates, size_t layer,
                        BeforeChange before) {
  const Links& links = graph_[slot].layer(layer);
  std::vector<Neighbor> skipped;
  for (const Neighbor& candidate : candidates) {
    if (links.size() >= Capacity(layer)) break;
    const bool covered = std::any_of(links.begin(), links.end(), [&](const Neighbor& link) {
      return Between(candidate.slot, link.slot) < candidate.distance;
    });
    if (covered) {
      skipped.push_back(candidate);
    } else if (MakeRoom(candidate, layer, before)) {
      graph_.Link(slot, candidate, layer, before);
    }
  }
  for (const Neighbor& candidate : skipped) {
    if (links.size() >= Capacity(layer) / 2) break;
    if (MakeRoom(candidate, layer, before)) graph_.Link(slot, candidate, layer, before);
  }
  if (!links.empty()) return;

  // All candidates are full. Insert the node into a link of the nearest, which cuts off nothing.
  const Slot other = graph_[candidates[0].slot].layer(layer).back().slot;
  graph_.Unlink(candidates[0].slot, other, layer, before);
  graph_.Link(slot, candidates[0], layer, before);
  graph_.Link(slot, {other, Between(slot, other)}, layer, before);
}

// Returns whether the node can take a link of this length, and drops another link if necessary. It
// prefers one that has a detour, because a long link without one may be all that joins two
// clusters.
bool Index::MakeRoom(Neighbor at, size_t layer, BeforeChange before) {
  if (HasRoom(at.slot, layer)) return true;
  const Links& links = graph_[at.slot].layer(layer);
  const Detours detours(links);
  const Neighbor* dropped = nullptr;
  for (auto link = links.rbegin(); link != links.rend(); ++link) {
    const Links& theirs = graph_[link->slot].layer(layer);
    if (theirs.size() <= Capacity(layer) / 2) continue;
    if (detours.Exists(theirs, link->distance)) {
      dropped = &*link;
      break;
    }
    if (dropped == nullptr && link->distance > at.distance) dropped = &*link;
  }
  if (dropped == nullptr) return false;
  graph_.Unlink(at.slot, dropped->slot, layer, before);
  return true;
}

void Index::Disconnect(Slot slot, BeforeChange before) {
  for (size_t layer = graph_[slot].level() + 1; layer-- > 0;) {
    const Links orphans = graph_[slot].layer(layer);
    if (entry_ == slot && !orphans.empty()) entry_ = orphans[0].slot;
    for (const Neighbor& orphan : orphans) graph_.Unlink(slot, orphan.slot, layer, before);
    if (layer == 0 && HandOver(orphans, before)) break;
    Repair(orphans, layer, before);
    Replenish(orphans, layer, before);
  }
  if (entry_ == slot && size() > 1) entry_ = slot == 0 ? 1 : 0;
}

// Gives the links of a removed node to an equal one. Returns false if none can take them.
bool Index::HandOver(const Links& orphans, BeforeChange before) {
  if (orphans.empty() || orphans[0].distance != 0) return false;
  const Slot heir = orphans[0].slot;
  if (graph_[heir].base.size() + orphans.size() > Capacity(0) + 2) return false;
  for (const Neighbor& orphan : orphans) {
    if (orphan.slot != heir && !graph_.AreLinked(heir, orphan.slot, 0)) {
      graph_.Link(heir, orphan, 0, before);
    }
  }
  return true;
}

// Links the former neighbors of a node so that they still reach each other, shortest links first
// (Kruskal's algorithm).
void Index::Repair(const Links& orphans, size_t layer, BeforeChange before) {
  struct Pair {
    float distance;
    size_t a, b;
  };
  std::vector<size_t> group(orphans.size());
  std::iota(group.begin(), group.end(), 0);
  const auto join = [&](size_t a, size_t b) {
    const size_t from = group[a];
    const size_t to = group[b];
    if (from != to) std::replace(group.begin(), group.end(), from, to);
  };
  for (size_t a = 0; a < orphans.size(); ++a) {
    for (size_t b = 0; b < a; ++b) {
      if (group[a] != group[b] && graph_.AreLinked(orphans[a].slot, orphans[b].slot, layer)) {
        join(a, b);
      }
    }
  }
  std::vector<Pair> pairs;
  for (size_t a = 0; a < orphans.size(); ++a) {
    for (size_t b = 0; b < a; ++b) {
      if (group[a] == group[b]) continue;
      pairs.push_back({Between(orphans[a].slot, orphans[b].slot), a, b});
    }
  }
  std::stable_sort(pairs.begin(), pairs.end(),
                   [](const Pair& x, const Pair& y) { return x.distance < y.distance; });
  for (const Pair& pair : pairs) {
    const Slot a = orphans[pair.a].slot;
    const Slot b = orphans[pair.b].slot;
    if (group[pair.a] == group[pair.b] || !HasRoom(a, layer) || !HasRoom(b, layer)) continue;
    graph_.Link(a, {b, pair.distance}, layer, before);
    join(pair.a, pair.b);
  }
}

// Gives each former neighbor that has few links a new one. Otherwise removals thin the graph out.
void Index::Replenish(const Links& orphans, size_t layer, BeforeChange before) {
  for (const Neighbor& orphan : orphans) {
    if (graph_[orphan.slot].layer(layer).size() >= Capacity(layer) / 2) continue;
    std::optional<Neighbor> best;
    for (const Neighbor& other : orphans) {
      if (other.slot == orphan.slot || !HasRoom(other.slot, layer) ||
          graph_.AreLinked(orphan.slot, other.slot, layer)) {
        continue;
      }
      const Neighbor candidate = {other.slot, Between(orphan.slot, other.slot)};
      if (!best || candidate < *best) best = candidate;
    }
    if (best) graph_.Link(orphan.slot, *best, layer, before);
  }
}

}  // namespace server::vectors
