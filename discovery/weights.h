// Improves a placement whose partitions differ in size or in load.
#pragma once

#include <cstdint>
#include <span>

#include "discovery/ring.h"

namespace discovery {

struct Weight {
  uint64_t bytes = 0;  // Each replica's node bears these.
  uint64_t load = 0;   // Keys per second. Only the leader's node bears it.
};

// Lets pairs of nodes exchange replicas or leaderships, while a node's bytes or load are far from
// the mean. Each node keeps its numbers of both, and no partition loses a zone, so Place leaves the
// result alone. Every exchange lowers one measure of imbalance, so repeated calls come to an end.
//
// `placement` is a result of Place for `nodes`. `room` has the free bytes of each of `nodes`, and
// `weights` has an element for each partition.
Placement EvenOut(std::span<const RingNode> nodes, std::span<const uint64_t> room,
                  std::span<const Weight> weights, Placement placement);

}  // namespace discovery
