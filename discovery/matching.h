// Which partitions go to which nodes, as evenly as can be, where some of them stand already.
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

// Gives each partition `wanted` of the nodes it meets: none more than partitions * wanted / nodes,
// rounded up, and none less than that rounded down, where zones leave a way.
//
// What stands already stays, but for what breaks a bound or could stand in a zone of its own. For
// the others the shortest distance is served first, over all partitions at once.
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
  // How the search came to a partition: `for_whom` takes `node` over from it.
  struct Step {
    uint32_t taker = 0;
    uint32_t node = 0;
  };

  // What a node gives, and to whom.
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
  // Nodes over which the last search within the zones found no way. The next one does not ask them
  // again: where zones are unequal, thousands of partitions would search in vain.
  std::vector<bool> hopeless_;
};

}  // namespace discovery
