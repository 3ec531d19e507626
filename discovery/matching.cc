#include "discovery/matching.h"

#include <algorithm>
#include <cassert>
#include <deque>
#include <map>
#include <utility>

namespace discovery {
namespace {

// Returns the least load, from `even` on, at which each partition can have its nodes in distinct
// zones. Returns `even` if that takes over a twentieth more.
size_t LoadForZones(const Matching::Options& options, size_t even) {
  std::map<uint32_t, size_t> nodes_in;
  for (const uint32_t zone : options.zones) ++nodes_in[zone];
  for (size_t load = even; load <= even + even / 20; ++load) {
    size_t room = 0;
    for (const auto& [zone, nodes] : nodes_in)
      room += std::min<size_t>(options.partitions, nodes * load);
    if (room >= size_t{options.partitions} * options.wanted) return load;
  }
  return even;
}

}  // namespace

Matching::Matching(Options options, std::span<const Meeting> meetings,
                   const NodesOfPartitions& present)
    : options_(std::move(options)),
      nodes_of_(options_.partitions),
      met_(options_.partitions),
      meets_(options_.zones.size()),
      held_by_(options_.zones.size()),
      hopeless_(options_.zones.size(), false) {
  const size_t all = size_t{options_.partitions} * options_.wanted;
  load_min_ = all / held_by_.size();
  load_max_ = LoadForZones(options_, (all + held_by_.size() - 1) / held_by_.size());
  for (const auto& [distance, node, partition] : meetings) {
    met_[partition].push_back(node);
    meets_[node].push_back(partition);
  }

  if (!present.empty()) Keep(meetings, present);
  Fill(meetings, load_min_);
  Fill(meetings, load_max_);
  for (uint32_t p = 0; p < options_.partitions; ++p) Complete(p);
  Level(meetings, {.below = load_min_, .above = load_max_});
  for (uint32_t n = 0; n < held_by_.size(); ++n) {
    while (LoadOf(n) < load_min_ && Raise(n)) {
    }
  }
  Level(meetings, {.below = load_max_, .above = load_max_});
  for (uint32_t n = 0; n < held_by_.size(); ++n) Lower(n);
}

bool Matching::Holds(uint32_t partition, uint32_t node) const {
  return std::ranges::find(nodes_of_[partition], node) != nodes_of_[partition].end();
}

// Whether a partition could take `node` after it gave `without` away.
bool Matching::Fits(uint32_t partition, uint32_t node, std::optional<uint32_t> without) const {
  if (node == without) return false;
  return std::ranges::none_of(nodes_of_[partition], [&](uint32_t held) {
    if (held == without) return false;
    return held == node || (zones_matter_ && options_.zones[held] == options_.zones[node]);
  });
}

void Matching::Give(uint32_t partition, uint32_t node) {
  nodes_of_[partition].push_back(node);
  held_by_[node].push_back(partition);
}

void Matching::Take(uint32_t partition, uint32_t node) {
  std::erase(nodes_of_[partition], node);
  std::erase(held_by_[node], partition);
}

void Matching::Keep(std::span<const Meeting> meetings, const NodesOfPartitions& present) {
  for (const auto& [distance, node, partition] : meetings) {
    const bool stands = std::ranges::find(present[partition], node) != present[partition].end();
    if (stands && IsShort(partition)) Give(partition, node);
  }
  for (uint32_t p = 0; p < options_.partitions; ++p) Separate(p);
}

// If two replicas share a zone, tries to move the farther one to another zone.
void Matching::Separate(uint32_t partition) {
  const std::vector<uint32_t> nodes = nodes_of_[partition];
  for (auto node = nodes.rbegin(); node != nodes.rend(); ++node) {
    Take(partition, *node);
    if (Fits(partition, *node, {}) || !Augment(partition)) Give(partition, *node);
  }
}

void Matching::Fill(std::span<const Meeting> meetings, size_t load_max) {
  for (const auto& [distance, node, partition] : meetings) {
    if (!IsShort(partition) || LoadOf(node) >= load_max) continue;
    if (Fits(partition, node, {})) Give(partition, node);
  }
}

// A late partition may find capacity only on nodes that it already uses. Other partitions then move
// for it. If zones make that impossible, balance takes priority over zones.
void Matching::Complete(uint32_t partition) {
  while (IsShort(partition)) {
    if (Augment(partition)) continue;
    zones_matter_ = false;
    const bool found = Augment(partition);
    zones_matter_ = true;
    assert(found);  // A node below its load always holds less than some full one.
  }
}

// Nodes with a load under `below` take their nearest partitions from nodes with a load over
// `above`.
void Matching::Level(std::span<const Meeting> meetings, Bounds loads) {
  for (const auto& [distance, node, partition] : meetings) {
    if (LoadOf(node) >= loads.below) continue;
    const auto& holders = nodes_of_[partition];
    const auto giver =
        std::ranges::find_if(holders, [&, to = node, id = partition](uint32_t holder) {
          return LoadOf(holder) > loads.above && MayPass(id, holder, to);
        });
    if (giver == holders.end()) continue;
    Take(partition, *giver);
    Give(partition, node);
  }
}

// Whether the move keeps the partition's nodes distinct and its zone spread no worse.
bool Matching::MayPass(uint32_t partition, uint32_t from, uint32_t to) const {
  if (Holds(partition, to)) return false;
  return options_.zones[from] == options_.zones[to] || Fits(partition, to, from);
}

// Gives `start` one more partition, through a chain of moves if no nearby node has a surplus.
// Returns false if zones prevent it.
bool Matching::Raise(uint32_t start) {
  std::vector<std::optional<Pass>> gave(held_by_.size());
  std::vector<bool> passed(options_.partitions, false);
  std::deque<uint32_t> queue = {start};
  while (!queue.empty()) {
    const uint32_t node = queue.front();
    queue.pop_front();
    for (const uint32_t partition : meets_[node]) {
      if (passed[partition]) continue;
      const auto& holders = nodes_of_[partition];
      const auto giver = std::ranges::find_if(holders, [&](uint32_t holder) {
        return holder != start && !gave[holder] && MayPass(partition, holder, node);
      });
      if (giver == holders.end()) continue;
      gave[*giver] = Pass{.partition = partition, .to = node};
      passed[partition] = true;
      queue.push_back(*giver);
      if (LoadOf(*giver) > load_min_) {
        PassOn(*giver, start, gave);
        return true;
      }
    }
  }
  return false;
}

// Applies the chain of moves from `giver` to `start`.
void Matching::PassOn(uint32_t giver, uint32_t start,
                      const std::vector<std::optional<Pass>>& gave) {
  while (giver != start) {
    const Pass pass = *gave[giver];
    Take(pass.partition, giver);
    Give(pass.partition, pass.to);
    giver = pass.to;
  }
}

// Removes the overload that no single move could fix.
void Matching::Lower(uint32_t node) {
  while (LoadOf(node) > load_max_) {
    const uint32_t partition = held_by_[node].back();
    Take(partition, node);
    Complete(partition);
  }
}

// Searches breadth first, so that as few replicas as possible move.
bool Matching::Augment(uint32_t start) {
  std::vector<std::optional<Step>> came(options_.partitions);
  std::vector<bool> seen = zones_matter_ ? hopeless_ : std::vector<bool>(held_by_.size(), false);
  std::deque<uint32_t> queue = {start};
  while (!queue.empty()) {
    const uint32_t partition = queue.front();
    queue.pop_front();
    const std::optional<uint32_t> without =
        came[partition] ? std::optional(came[partition]->node) : std::nullopt;
    for (const uint32_t node : met_[partition]) {
      if (seen[node] || !Fits(partition, node, without)) continue;
      if (!IsFull(node)) {
        Shift(start, partition, node, came);
        hopeless_.assign(held_by_.size(), false);
        return true;
      }
      seen[node] = true;
      for (const uint32_t holder : held_by_[node]) {
        if (holder == start || came[holder]) continue;
        came[holder] = Step{.taker = partition, .node = node};
        queue.push_back(holder);
      }
    }
  }
  if (zones_matter_) hopeless_ = std::move(seen);
  return false;
}

// Walks the augmenting path backwards. Each partition takes its new node and passes on its old one.
void Matching::Shift(uint32_t start, uint32_t partition, uint32_t node,
                     const std::vector<std::optional<Step>>& came) {
  while (partition != start) {
    const Step step = *came[partition];
    Take(partition, step.node);
    Give(partition, node);
    partition = step.taker;
    node = step.node;
  }
  Give(start, node);
}

}  // namespace discovery
