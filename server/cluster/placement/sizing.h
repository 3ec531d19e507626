// Decides how many partitions a cluster should have. These functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/cluster/placement/controller.h"

namespace server {

inline constexpr uint32_t kPartitionsMax = 4096;
inline constexpr uint32_t kReplicationFactorMax = 9;

uint32_t WantedPartitions(const Registry& registry);

// Whether slots are to move, so that the leaders should report their heavy slots.
bool WantsCensus(const Registry& registry);

// Returns the reason why the request cannot be granted now, or nullopt if it can.
std::optional<std::string> WhyNotResize(const Registry& registry, const ControlFacts& facts,
                                        const ResizeRequest& request);
void Grant(const ResizeRequest& request, Registry& registry);
bool IsGranted(const ResizeRequest& request, const Registry& registry);

// Returns the leader's report if the partition takes part in no move and has no foreign keys.
// Otherwise its size says little, and the result is null.
const PartitionMeasure* MeasureAtRest(const Registry& registry, const ControlFacts& facts,
                                      uint32_t partition);

// Returns the partitions that are large because of a few slots, as with one hash tag. Evening out
// their numbers of slots would make them larger. Empty unless the sizing is automatic.
std::set<uint32_t> SkewedPartitions(const Registry& registry, const ControlFacts& facts);

// Returns the sizing that `partitions auto` chooses. It keeps the present one while that is good
// enough, or while any partition is not at rest.
Sizing ChooseSizing(const Registry& registry, const ControlFacts& facts);

// Counts the active nodes that a fixed number of partitions leaves without one to lead.
size_t NodesLeadingNothing(const Registry& registry);

}  // namespace server
