// A parsed command, with what is known about it before and after it runs.
#pragma once

#include <cstdint>

#include "resp/parser.h"
#include "server/client/routing.h"

namespace server {

enum class DispatchOutcome : uint8_t {
  kRan,
  kRejected,
  kQueued,     // For EXEC, which counts it.
  kSubmitted,  // It runs later or elsewhere, and is timed there.
  kPostponed,  // It must be dispatched again when the session is no longer held.
};

// Where the commands on keys go that have arrived together.
struct Spread {
  bool several_partitions = false;
  bool elsewhere = false;  // Some cannot run on this shard.
};

struct PreparedCommand {
  resp::Parser::Command parsed;
  const Command* command = nullptr;  // Null if unknown.
  Destination first;                 // Where the first key lives, if that has been computed.
  PartitionHost* host = nullptr;     // Set if the first key is on this shard,
  storage::HashedKey first_key;      // and then this is its hash.
  DispatchOutcome outcome = DispatchOutcome::kRan;
};

}  // namespace server
