// What became of a command that was submitted to a partition. Code decides by `status`; `reply` is
// for the client.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "resp/reply_type.h"

namespace server {

// A reply for another node must fit a frame of 1 GiB, together with the rest of its batch.
inline constexpr size_t kForwardedReplyBytesMax = (1 << 30) - (8 << 20);
// A node runs no more commands for another one while this many bytes of replies wait for that.
inline constexpr size_t kReplyBytesWaitingMax = 16 << 20;

struct Outcome {
  enum class Status : uint8_t {
    kReplied,  // It ran. The reply may be its own error.
    kUnknown,  // It may have run.

    // It has done nothing, because:
    kRefused,      // of the reason in its reply, such as a lack of memory;
    kNotLeader,    // another node leads;
    kThrottled,    // its node must first read the replies that it was sent;
    kNoLeader,     // no leader was found in time;
    kNotExecuted,  // leadership moved before it committed;
    kLocked,       // a transaction held its keys for too long;
    kUnsupported,  // the leader runs an older version;
    kSpans,        // it is a script that needs other partitions or values on disk. No reply;

    kMisrouted,  // the slots of its partition have changed; see next_map.h;
    // its reply exceeds its ReplyRoom. Another outcome follows. Only other nodes get this one.
    kNeedsRoom,
    // It has blocked,
    kRoleChanged,  // until its leader stepped down or became unreachable;
    kUnblocked,    // until CLIENT UNBLOCK ERROR;
    kResolved,     // and waits on. `reply` is the encoded call to repeat; another outcome follows.
  };

  static Outcome Replied(std::string reply) { return {Status::kReplied, std::move(reply)}; }
  static Outcome Of(Status status);  // With the usual error for it.
  static Outcome Of(Status status, std::string_view error);
  static Outcome Refused(std::string_view error) { return Of(Status::kRefused, error); }
  static Outcome Misrouted();
  static Outcome NeedsRoom(size_t bytes) {
    return {.status = Status::kNeedsRoom, .wanted_bytes = bytes};
  }
  // Classifies a reply that has passed as bytes, by the errors that Of writes.
  static Outcome Recognize(std::string reply);

  bool is_error() const { return resp::IsError(reply); }
  // Whether a repetition would end the same way, even under another leader.
  bool is_final() const { return status == Status::kReplied || status == Status::kRefused; }

  Status status = Status::kReplied;
  std::string reply = {};
  // With kSpans: the slot of the script's first key. Its partition may be enough.
  std::optional<uint16_t> slot = {};
  // With kNeedsRoom: the size of the reply, or 0 if the call gives back what it was granted.
  size_t wanted_bytes = 0;
};

using OnOutcome = std::function<void(Outcome)>;

// For a receiver that needs only the reply.
template <typename Receiver>
OnOutcome ReplyTo(Receiver receiver) {
  return [receiver = std::move(receiver)](Outcome outcome) mutable {
    receiver(std::move(outcome.reply));
  };
}

}  // namespace server
