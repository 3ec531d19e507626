// The target's side of a move of slots (docs/internals/slots.md). All its state is in the log, so a
// new leader continues where the last one stopped.
#pragma once

#include <string>

#include "server/partition/execution/partition.h"
#include "server/partition/host/slot_moves/slot_messages.h"

namespace server {

// Runs an admitted chunk, and returns the gate of its reply.
Gate ReceiveChunk(Partition& partition, SlotChunk chunk, std::string& reply);

}  // namespace server
