// Ordered streams of small messages between the nodes of a cluster that forwards commands. Links
// may lose or reorder frames. A receiver detects that, drops what it knew of the sender, and has it
// start a new stream with its whole state. No I/O, no clock.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "raft/core/types.h"

namespace server {

struct RelayMessage {
  enum class Kind : uint8_t {
    kOffset = 1,         // The sender has applied its log up to `number`.
    kSubscribers = 2,    // The channel `name`, of the ChannelKind in `value`, has `number` of them.
    kInvalidate = 3,     // The receiver's client `number` must drop its copy of the key `name`.
    kInvalidateAll = 4,  // All its clients must drop all copies.
    kClientGone = 5,     // The sender's tracking client `number` has disconnected.
    kHandOver = 7,       // The receiver is to hand over the leadership of term `number`.
    kPrefixes = 8,       // The sender's client `number` has BCAST on for the prefixes in `value`.
    kRedirected = 9,     // The receiver's client `number` gets the invalidation of client `name`.
    kListenerGone = 10,  // The receiver's client `number` redirects to a client that has left.
    kQuestion = 11,      // Request `number`: run the command in `value` for the client `name` u64.
    kAnswer = 12,        // `value` is the reply to request `number`.
    kMonitors = 13,      // The sender has MONITOR clients, unless `number` is 0.
    kMonitorLine = 14,   // `value` is for those clients.
    kPause = 15,         // The pause with the stamp `number` and the mode `name` lasts `value` ms.
    kUnpause = 16,       // The pauses with a stamp below `number` have ended.
    kTracking = 17,      // The sender now tracks the reads of the receiver's client `number`.
    kHold = 18,          // `value` is a MigrationHold.
    kShownMap = 19,      // The client `name` has got the ShownMap in `value`. Only in a lone frame.
  };
  Kind kind;
  uint64_t number = 0;
  std::string_view name = {};
  std::string_view value = {};

  static auto Fields(auto& self) { return std::tie(self.kind, self.number, self.name, self.value); }
};

// Several texts in one field of a message. Malformed bytes end the list.
std::string JoinRelayTexts(std::span<const std::string> texts);
std::vector<std::string> SplitRelayTexts(std::string_view bytes);

// A frame with one message outside of the streams, which only some nodes have. Decoding returns
// nothing for any other frame.
std::string EncodeLoneFrame(const RelayMessage& message);
std::optional<RelayMessage> DecodeLoneFrame(std::string_view frame);

class Relay {
 public:
  struct Events {
    std::function<void(raft::NodeId to, std::string_view frame)> send;
    std::function<void(raft::NodeId to)> started;  // Send the whole state now.
    std::function<void(raft::NodeId from, const RelayMessage& message)> received;
    std::function<void(raft::NodeId from)> reset;  // Messages may have been lost.
  };

  static constexpr uint64_t kSilenceMsMax = 1000;

  // `seed` is random, so that streams differ from those before a restart.
  Relay(uint64_t seed, Events events);

  void SetPeers(std::span<const raft::NodeId> nodes);  // The connected peers.
  // Queues a message. Each peer must get one well within every kSilenceMsMax.
  void Send(raft::NodeId to, const RelayMessage& message);
  void Broadcast(const RelayMessage& message);
  bool Flush();  // False: nothing was queued.

  void OnFrame(raft::NodeId from, std::string_view frame, uint64_t now_ms);
  void Tick(uint64_t now_ms);
  bool InSync(raft::NodeId from) const;

 private:
  struct Cursor {
    uint64_t stream = 0;
    uint64_t sequence = 0;
    bool operator==(const Cursor&) const = default;
  };
  struct Peer {
    Cursor outgoing;
    std::string queued;
    Cursor expected;
    bool in_sync = false;
    uint64_t heard_ms = 0;
  };

  void Restart(raft::NodeId to);  // Causes Events::reset there.
  void Reset(raft::NodeId node, Peer& peer);

  const Events events_;
  std::map<raft::NodeId, Peer> peers_;
  uint64_t last_stream_;
  bool has_queued_ = false;
};

}  // namespace server
