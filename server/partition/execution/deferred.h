// A command that may have to wait: for a leader, a lock, a key, or its way to another shard or
// node. It owns its data.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/memory_budget.h"
#include "server/call/command.h"
#include "server/call/key_wait.h"
#include "server/partition/execution/caller.h"
#include "server/partition/execution/gate.h"
#include "server/partition/execution/outcome.h"
#include "server/partition/execution/reply_room.h"
#include "storage/tier/value_reads.h"

namespace server {

class Partition;
struct PartitionCall;

// The values on disk and the memory that a command waits for; see AwaitedValues.
struct ColdValues {
  bool have_arrived() const {
    return std::ranges::all_of(handles, [](const auto& handle) { return handle->has_arrived; });
  }

  std::vector<std::shared_ptr<const storage::ValueRead>> handles;
  bool is_postponed = false;                    // Other commands hold too many.
  bool is_refused = false;                      // They do not fit into memory.
  uint64_t wasted_us = 0;                       // By the runs that have missed values.
  std::shared_ptr<base::Reservation> arriving;  // For large reads, until they have arrived.
  size_t wanted_bytes = 0;                      // The room that it waits for.
  uint64_t last_deadline_ms = 0;                // Slow clock. 0 until it has waited.
};

struct Deferred {
  const Command* command = nullptr;  // For admission.
  Caller caller;
  uint16_t slot = 0;  // For MOVED.
  // False if only the node that has sent it holds a reservation for its bytes.
  bool is_reserved_here = true;
  size_t bytes = 0;  // The memory that it holds while it waits.
  // Null: `call` runs.
  std::function<Gate(Partition& partition, std::string& reply)> run;
  OnOutcome answer;          // Called once, when the reply may leave.
  uint64_t deadline_ms = 0;  // Slow clock; set when it begins to wait.
  // Set if the command can be forwarded to another node; see Forwarder.
  std::shared_ptr<const PartitionCall> call;
  std::shared_ptr<const PartitionCall> local_call;  // What `run` runs, if that is a call.
  ColdValues cold;
  ReplyRoom room;
  // When the search for a remote leader ends, by the slow clock. 0: it has not begun.
  uint64_t forward_deadline_ms = 0;
  std::shared_ptr<KeyWait> wait;  // Set for a local client's blocking command.

  // The limit of its reply, or 0. A local client's reply asks this node's budget instead.
  size_t reply_bytes_max() const { return caller.remote ? room.bytes : 0; }
  // For the limits of queues. The pool bounds reserved bytes already. One huge call must not fill a
  // queue either, or other commands would fail.
  size_t capped_bytes() const {
    return std::min<size_t>(bytes, is_reserved_here ? base::kUnreservedBytes : 8 << 20);
  }
};

}  // namespace server
