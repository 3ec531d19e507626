// What a request costs, for the node that reads it and for its leader.
#pragma once

#include <cstddef>
#include <string_view>

namespace server {

// How often its bytes are in memory at once: as the value, in the entry and in the log's buffer,
// which follows the input's. Another thread or node needs a call too.
constexpr size_t RequestCopies(bool clustered, size_t shards) {
  return clustered || shards > 1 ? 4 : 3;
}

// What a call takes on its way to a leader, beside its arguments: its state, queues and callbacks.
inline constexpr size_t kCallOverheadBytes = 1 << 10;

inline constexpr std::string_view kNoMemoryForRequestError =
    "OOM The server lacks the memory for so large a request: split it, or raise maxmemory-work";

}  // namespace server
