// A command that its connection cannot run directly: it comes from another shard, waits for a
// leader, or is part of a multi-partition command. It owns its data.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "server/call/key_wait.h"
#include "server/partition/outcome.h"
#include "server/partition/partition.h"

namespace server {

struct PartitionCall;

struct Deferred {
  const Command* command = nullptr;  // For admission.
  bool stale = false;
  uint16_t slot = 0;       // For MOVED.
  bool encrypted = false;  // For MOVED: the client uses TLS.
  size_t bytes = 0;        // The memory that it holds while it waits.
  // Null: `call` runs.
  std::function<Gate(Partition& partition, std::string& reply)> run;
  OnOutcome answer;          // Called once, when the reply may leave.
  uint64_t deadline_ms = 0;  // Slow clock; set when it begins to wait.
  // Set if the command can be forwarded to another node; see Forwarder.
  std::shared_ptr<const PartitionCall> call;
  // When the search for a remote leader ends, by the slow clock. 0: it has not begun.
  uint64_t forward_deadline_ms = 0;
  bool forwards = false;          // Forward it regardless of cluster-forward.
  bool forwarded = false;         // Another node sent it, and that node retries by itself.
  std::shared_ptr<KeyWait> wait;  // Set for a local client's blocking command.
  uint64_t client = 0;  // The commands of a client keep their order while they wait for locks.

  // For the limits of queues. One huge value must not fill them, or other commands would fail.
  size_t capped_bytes() const { return std::min<size_t>(bytes, 8 << 20); }
};

}  // namespace server
