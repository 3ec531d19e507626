// State shared by a blocked client (BLPOP, XREAD BLOCK ...) and the partition that it waits on.
// They may be on different shards.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace server {

struct KeyWait {
  enum class End : int {
    kNone,
    kGone,      // The client disconnected.
    kTimeout,   // CLIENT UNBLOCK
    kError,     // CLIENT UNBLOCK ... ERROR
    kLinkLost,  // The node that forwarded the command cannot be reached.
  };
  std::atomic<End> end = End::kNone;  // Set by the client's shard, and polled every tick.
  std::atomic<bool> waits = false;    // Set by the partition when the command blocks.
  std::atomic<uint64_t> call_id = 0;  // Set by the Forwarder.

  // Only the partition's shard uses these. `resolved` holds the arguments with XREAD's "$" replaced
  // by an id, because a new leader would resolve "$" to a later entry.
  std::vector<std::string> resolved;
  std::function<void(const std::vector<std::string>& args)> on_resolved;
};

}  // namespace server
