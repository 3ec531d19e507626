// Repeats commands that were sent by an outdated map of the slots (docs/internals/slots.md).
#pragma once

#include <cstdint>
#include <functional>

#include "server/api/services.h"
#include "server/partition/execution/next_map.h"
#include "server/partition/execution/partition_call.h"

namespace server {

// See next_map.h.
RunSoon SoonOn(Scheduler& scheduler);
void AwaitNextMap(Services& services, uint64_t version, Rerouting then);

// Runs `attempt` at once, and again under the next map for as long as its outcome is kMisrouted.
// Later commands of the client may overtake a repetition, unless the caller holds them.
void UntilRouted(Services& services, const std::function<void(OnOutcome)>& attempt,
                 const OnOutcome& answer);

// Gives the command the partition's epoch in this shard's map, and submits it. If the command has a
// call, this may copy it.
void SubmitByMap(Services& services, uint32_t partition, Deferred command);

// Submits the command to the owner of its slot, and to the next owner if the slot has moved.
void SubmitToSlot(Services& services, const Deferred& command);
// The same for a key, whose slot may change too.
void SubmitToKey(Services& services, const std::string& key, const Deferred& command);

}  // namespace server
