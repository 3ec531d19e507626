// Ordered streams of small messages between the nodes of a cluster with cluster-standalone. Links
// may lose or reorder frames. A receiver detects that, drops what it knew of the sender, and has it
// start a new stream with its whole state. No I/O, no clock.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "raft/core/types.h"

namespace server {

struct RelayMessage {
  enum class Kind : uint8_t {
    kOffset = 1,         // The sender has applied its log up to `number`.
    kSubscribers = 2,    // The channel `name`, of the ChannelKind in `value`, has `number` of them.
    kInvalidate = 3,     // The receiver's client `number` must drop its copy of the key `name`.
    kInvalidateAll = 4,  // All its clients must drop all copies.
    kClientGone = 5,     // The sender's tracking client `number` has disconnected.
    kSetting = 6,        // CONFIG SET `name` `value`.
    kHandOver = 7,       // The receiver is to hand over the leadership of term `number`.
  };
  Kind kind;
  uint64_t number = 0;
  std::string_view name = {};
  std::string_view value = {};
};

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
  void Restart(raft::NodeId to);  // Causes Events::reset there.
  bool Flush();                   // False: nothing was queued.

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

  void Reset(raft::NodeId node, Peer& peer);

  const Events events_;
  std::map<raft::NodeId, Peer> peers_;
  uint64_t last_stream_;
  bool has_queued_ = false;
};

}  // namespace server
