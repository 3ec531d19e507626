// A command that does not run in the turn of its connection: it comes from another shard, waits for
// a leader, or is a part of a command on many partitions. It owns all that it needs.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "server/call/key_wait.h"
#include "server/partition/partition.h"

namespace server {

struct PartitionCall;

struct Deferred {
  const Command* command = nullptr;  // For admission.
  bool stale = false;
  uint16_t slot = 0;       // For MOVED.
  bool encrypted = false;  // Likewise: the client came with TLS.
  size_t bytes = 0;        // Held while it waits.
  std::function<Gate(Partition& partition, std::string& reply)> run;
  std::function<void(std::string reply)> answer;  // Called once, when the reply may leave.
  uint64_t deadline_ms = 0;                       // Monotonic; set when it begins to wait.
  // What `run` does, if another node may do it as well; see Forwarder.
  std::shared_ptr<const PartitionCall> call;
  uint64_t forward_deadline_ms =
      0;                   // Monotonic: until when a leader elsewhere is looked for; 0: not yet.
  bool forwards = false;   // Whatever cluster-forward says.
  bool forwarded = false;  // By another node, which looks on by itself.
  std::shared_ptr<KeyWait> wait;  // Of a client of this node whose command may wait for keys.
};

}  // namespace server
