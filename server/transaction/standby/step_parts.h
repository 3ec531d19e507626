// Divides the effects of a standby's step among its partitions. They come from other partitions, so
// one effect may name keys of several.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "discovery/partition_map.h"
#include "server/transaction/coordinator/plan.h"

namespace server {

// Running `replayed` and then `direct` has the result of the effects in their own order.
struct StepPart {
  // For a workspace: the effects on several partitions, and the earlier ones on their keys.
  PartitionCall replayed;
  ByPartition<std::vector<StoredCommand>> direct;
};

struct StepParts {
  // A workspace can neither flush nor publish a staged value. So if an effect on several partitions
  // depends on that, a part ends in between. There is usually one.
  std::vector<StepPart> parts;
  bool uses_all_keys = false;
};

// Those that take part in a step. A partition may still await its slots while a higher one has
// some.
std::vector<uint32_t> PartitionsWithSlots(const discovery::PartitionMap& map);

// `effects` is as in StandbyStep. A part also ends after `replayed_max`. An error is for the
// client.
std::expected<StepParts, std::string> DivideStep(std::string_view effects,
                                                 const discovery::PartitionMap& map,
                                                 size_t replayed_max);

}  // namespace server
