// The target's side of a move of slots (docs/internals/slots.md). All its state is in the log, so a
// new leader continues where the last one stopped.
#pragma once

#include <string>

#include "base/function_ref.h"
#include "server/partition/execution/partition.h"
#include "server/partition/host/slot_moves/slot_messages.h"

namespace server {

// Gets the reason why a value that has arrived cannot be read. The move then starts again.
using OnUnreadable = base::FunctionRef<void(const storage::Error&)>;

// Runs an admitted chunk, and returns the gate of its reply.
Gate ReceiveChunk(Partition& partition, SlotChunk chunk, std::string& reply,
                  OnUnreadable on_unreadable);

}  // namespace server
