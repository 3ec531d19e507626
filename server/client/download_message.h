// What the two ends of a download send each other (docs/internals/large-values.md).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <tuple>

#include "raft/core/types.h"

namespace server {

// Either end drops a download after this many seconds without a message that it has waited for.
inline constexpr int kDownloadSilenceSeconds = 30;

struct DownloadMessage {
  enum class Kind : uint8_t {
    kWindow,  // To the value's thread: send pieces until `offset` is reached.
    kDrop,    // To the same: the client has gone.
    kPiece,   // To the client's thread: `bytes`, which begin at `offset`.
    kLost,    // To the same: no more pieces follow.
  };

  Kind kind = Kind::kWindow;
  uint32_t to_shard = 0;
  uint32_t from_shard = 0;
  uint64_t id = 0;  // See DownloadTicket.
  uint64_t offset = 0;
  uint64_t bytes_left = 0;  // After the piece; see OutputSource::bytes_left.
  std::string bytes = {};

  static auto Fields(auto& self) {
    return std::tie(self.kind, self.to_shard, self.from_shard, self.id, self.offset,
                    self.bytes_left, self.bytes);
  }
};

// It fills in `from_shard`. No answer arrives before it returns.
using SendDownloadMessage = std::function<void(raft::NodeId to, DownloadMessage message)>;

}  // namespace server
