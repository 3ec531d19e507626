// The memory that a client's node has for the reply to a forwarded call. A leader commits no call
// whose reply is larger. It undoes the call, asks that node for more room, and runs the call again
// (docs/internals/command-memory.md).
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <tuple>

#include "base/memory_budget.h"

namespace server {

struct ReplyRoom {
  // What the client's node does if the leader asks for more.
  enum class Policy : uint8_t {
    kWait,          // It reserves the memory, and may wait for that.
    kFirstOfRound,  // The same, but a refusal also returns the client's later calls.
    // It returns this call and the later ones. Their replies would pile up until the round ends.
    kLaterInRound,
  };

  size_t bytes = 0;  // 0: the reply holds no stored values, so it has no limit.

  // On the client's node.
  Policy policy = Policy::kWait;
  std::shared_ptr<const std::atomic<size_t>> unsent_bytes = nullptr;  // The client's output.

  // On the leader.
  bool is_granted = false;  // `bytes` is the answer to a question.
  size_t wanted_bytes = 0;  // Not 0 while a question is open.

  // When the leader last asked. On the client's node: when the wait for memory began, or 0.
  uint64_t asked_ms = 0;
};

// The room that a call starts with. It follows the client's recent replies only to save questions.
// `is_first` means that the client awaits no earlier reply.
constexpr size_t FirstRoomBytes(size_t recent_reply_bytes, bool is_first) {
  constexpr size_t kPipelinedBytesMin = 8 << 10;
  constexpr size_t kBytesMax = 4 << 20;
  return std::clamp(recent_reply_bytes + recent_reply_bytes / 4,
                    is_first ? base::kUnreservedBytes : kPipelinedBytesMin, kBytesMax);
}

// The answer of the client's node to Outcome::Status::kNeedsRoom.
struct RoomAnswer {
  uint64_t granted_bytes = 0;  // 0: the call must fail for lack of memory,
  bool returns_later = false;  // and so must the calls of its client that wait behind it.
  bool throttles = false;      // They end with Outcome::Status::kThrottled, and will be sent again.

  static auto Fields(auto& self) {
    return std::tie(self.granted_bytes, self.returns_later, self.throttles);
  }
};

}  // namespace server
