// Between a client that waits for keys (BLPOP, XREAD BLOCK ...) and the partition where it does:
// they may be on different shards, so both look at this.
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
    kGone,      // The client has left.
    kTimeout,   // CLIENT UNBLOCK
    kError,     // CLIENT UNBLOCK ... ERROR
    kLinkLost,  // The node that forwarded the command cannot be reached.
  };
  std::atomic<End> end = End::kNone;  // Set by the client's side; the partition looks in each tick.
  std::atomic<bool> waits = false;    // Set by the partition: the command found nothing to do.
  std::atomic<uint64_t> call_id = 0;  // Set by the Forwarder.

  // The partition's shard only. The arguments with XREAD's "$" replaced by an id: a new leader
  // would take it for a later entry.
  std::vector<std::string> resolved;
  std::function<void(const std::vector<std::string>& args)> on_resolved;
};

}  // namespace server
