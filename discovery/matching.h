// Assigns partitions to nodes as evenly as possible, starting from the current placement.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace discovery {

// A partition meets a node after going `distance` around the ring. Nodes are numbered in order of
// id.
struct Meeting {
  uint64_t distance = 0;
  uint32_t node = 0;
  uint32_t partition = 0;
  auto operator<=>(const Meeting&) const = default;  // The nearest first.
};

using NodesOfPartitions = std::vector<std::vector<uint32_t>>;

// Gives each partition `wanted` of the nodes that it meets. A node's load is at most partitions *
// wanted / nodes rounded up, and at least that rounded down if zones allow it. It may be a
// twentieth higher if that keeps the zones of every partition distinct.
//
// An existing replica stays, unless it breaks a bound or can move to a zone of its own. The
// remaining replicas are assigned by shortest distance, across all partitions.
class Matching {
 public:
  struct Options {
    uint32_t partitions = 0;
    uint32_t wanted = 0;
    std::vector<uint32_t> zones;  // By node; two nodes of one zone exclude each other.
  };

  // `meetings` in order of distance. `present` has a row for each partition, or none at all.
  Matching(Options options, std::span<const Meeting> meetings, const NodesOfPartitions& present);

  bool Holds(uint32_t partition, uint32_t node) const;

 private:
  // How the search reached a partition: `taker` takes over `node` from it.
  struct Step {
    uint32_t taker = 0;
    uint32_t node = 0;
  };

  // A partition that moves to another node.
  struct Pass {
    uint32_t partition = 0;
    uint32_t to = 0;
  };

  struct Bounds {
    size_t below = 0;
    size_t above = 0;
  };

  size_t LoadOf(uint32_t node) const { return held_by_[node].size(); }
  bool IsFull(uint32_t node) const { return LoadOf(node) >= load_max_; }
  bool IsShort(uint32_t partition) const { return nodes_of_[partition].size() < options_.wanted; }
  bool Fits(uint32_t partition, uint32_t node, std::optional<uint32_t> without) const;
  void Give(uint32_t partition, uint32_t node);
  void Take(uint32_t partition, uint32_t node);

  void Keep(std::span<const Meeting> meetings, const NodesOfPartitions& present);
  void Separate(uint32_t partition);
  void Fill(std::span<const Meeting> meetings, size_t load_max);
  void Complete(uint32_t partition);
  void Level(std::span<const Meeting> meetings, Bounds loads);
  bool MayPass(uint32_t partition, uint32_t from, uint32_t to) const;
  bool Raise(uint32_t start);
  void PassOn(uint32_t giver, uint32_t start, const std::vector<std::optional<Pass>>& gave);
  void Lower(uint32_t node);

  bool Augment(uint32_t start);
  void Shift(uint32_t start, uint32_t partition, uint32_t node,
             const std::vector<std::optional<Step>>& came);

  const Options options_;
  size_t load_min_ = 0;
  size_t load_max_ = 0;
  bool zones_matter_ = true;
  NodesOfPartitions nodes_of_;                  // By partition.
  NodesOfPartitions met_;                       // By partition, the nearest first.
  std::vector<std::vector<uint32_t>> meets_;    // By node, the nearest partitions first.
  std::vector<std::vector<uint32_t>> held_by_;  // By node, the partitions.
  // Nodes through which the last zone-aware search found no path. The next search skips them. With
  // unequal zones, thousands of partitions would otherwise repeat the failed search.
  std::vector<bool> hopeless_;
};

}  // namespace discovery
