// One outgoing link. It dials its endpoint until it is up, redials when it breaks, and sends the
// frames that an event loop iteration has queued.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hybrid_clock.h"
#include "discovery/endpoint.h"
#include "raft/frame.h"
#include "server/cluster/peer/heartbeat_rows.h"
#include "server/cluster/peer/link_proof.h"
#include "server/cluster/peer/link_timeouts.h"
#include "server/cluster/peer/local_identity.h"
#include "server/cluster/peer/peer_socket.h"
#include "server/cluster/peer/send_queue.h"
#include "server/platform/io/dialler.h"
#include "server/platform/io/socket.h"

namespace server {

class PeerLink final : public Socket::User {
 public:
  // kNotNeeded: the peer is this node, or another link reaches it. The link still dials again
  // later, because its name may then resolve to another node.
  enum class Verdict { kAccept, kRefuse, kNotNeeded };

  class Owner {
   public:
    virtual ~Owner() = default;
    virtual std::unique_ptr<TlsSession> MakeTlsSession() = 0;  // Null without TLS.
    // The peer has identified itself. A link that is not accepted closes and dials again later.
    virtual Verdict OnLinkUp(PeerLink& link, const Announcement& announcement) = 0;
    virtual void OnLinkDown(PeerLink& link) = 0;  // An established link is about to close.
    // Follows OnLinkDown and every failed dial.
    virtual void OnLinkFailed(PeerLink& link, bool port_closed) = 0;
    virtual void OnTlsFailed(PeerLink& link, const std::string& why) = 0;
    virtual void OnUnproven(PeerLink& /*link*/, Unproven /*what*/) {}
    virtual void OnKillScript(uint64_t /*serial*/) {}
  };

  struct Context {
    EventLoop& loop;
    discovery::Resolver& resolver;
    const LocalIdentity& identity;
    Owner& owner;
    bool& flush_needed;  // The link sets it when it has frames to send or sent bytes to count.
    const base::HybridClock* clock = nullptr;  // Null for a link that carries no changes.
  };

  // See Dialler::Target for `source`.
  PeerLink(const Context& context, discovery::Endpoint endpoint, std::string source);

  const discovery::Endpoint& endpoint() const { return endpoint_; }
  const std::string& host() const { return dialler_.address(); }
  bool up() const { return node_ != raft::kNobody; }
  raft::NodeId node() const { return node_; }            // kNobody while the link is down.
  raft::NodeId last_node() const { return last_node_; }  // kNobody if it has never been up.
  bool tried() const { return schedule_.tried(); }  // A dial has failed or the link has broken.
  // See Peers::idle.
  bool idle() const {
    return up() ? silent_ms() == 0 : !socket_ && !dialler_.busy() && schedule_.waits_long();
  }

  void Tick(uint64_t monotonic_ms);
  void Close() { Break(DialSchedule::Retry::kBackoff); }  // The link dials again.
  void DialSoon() { schedule_.DialSoon(); }               // At the next tick, if it is down.

  // Updates acks(), and closes a link that is stuck.
  void WatchAcks(uint64_t now_ms, uint64_t slow_ms);
  const AckWatch& acks() const { return ack_watch_; }
  uint64_t silent_ms() const { return ack_watch_.silent_ms(); }
  bool IsDrained() const;  // The peer's kernel has acknowledged every byte.

  // Each is false while the link is down or that kind of backlog is at the limit, which bounds the
  // memory spent on a dead peer. The caller then drops or keeps the frame.
  bool writable() const { return up() && queue_.urgent_bytes() <= kQueuedBytesMax; }
  bool takes_bulk() const { return up() && queue_.capped_bytes() <= kQueuedBytesMax; }
  // Raft repeats an unanswered append in each interval, so a huge one counts in full.
  bool takes_appends() const { return up() && queued_bytes() <= kQueuedBytesMax; }
  bool has_huge_frame() const { return queue_.has_huge(); }
  size_t queued_bytes() const { return queue_.bytes() + sending_bytes_; }
  // These four require writable().
  SendQueue& Queue() {
    context_.flush_needed = true;
    return queue_;
  }
  void AddHeartbeat(const HeartbeatRow& row, bool is_reply) {
    context_.flush_needed = true;
    (is_reply ? heartbeat_replies_ : heartbeats_).rows.push_back(row);
  }
  void QueueAnnouncement();
  void QueueBusy(bool busy, std::string_view scripts = {});
  // Queues the added heartbeats as one frame, and the replies as another. With `even_none`, the
  // first frame is sent without rows too.
  void QueueHeartbeats(bool even_none = false);

  void Flush();
  uint64_t TakeBytesSent() { return std::exchange(bytes_sent_, 0); }

  // This connection has carried frames that must not be overtaken. See SpareLinks.
  bool carries_ordered = false;
  // A large message is in the bulk queue, and later ones must not overtake it.
  bool messages_in_bulk = false;
  // For CLUSTER LINKS.
  int64_t created_ms = 0;  // The Unix time at which it came up.
  uint64_t messages_sent = 0;

 private:
  static constexpr size_t kQueuedBytesMax = 64 << 20;

  struct Heartbeats {
    std::vector<HeartbeatRow> rows;
    HeartbeatWriter writer;
  };

  struct Handshake {
    std::string greeting;
    std::vector<std::string> secrets;  // Those that were offered.
    std::optional<LinkProof> proof;    // Set by the peer's challenge.
    bool proven = false;
  };

  void OnDialled(Dialler::Outcome outcome, Stream stream);
  void OnReceived(std::string_view bytes) override;
  // These two may close the link.
  void OnHandshake(PeerFrame kind, std::string_view payload);
  void OnAnnouncement(std::string_view text);
  void OnEnded(Socket::End) override { Close(); }
  void OnTlsFailed(const std::string& why) override { context_.owner.OnTlsFailed(*this, why); }
  void QueueClock();
  void SendLater(std::string bytes);
  void Break(DialSchedule::Retry retry, bool port_closed = false);

  const Context context_;
  const discovery::Endpoint endpoint_;
  const std::string source_;
  Dialler dialler_;
  DialSchedule schedule_;
  std::unique_ptr<Socket> socket_;  // Null until connected.
  std::unique_ptr<raft::FrameReader> reader_;
  Handshake handshake_;
  raft::NodeId node_ = raft::kNobody;
  raft::NodeId last_node_ = raft::kNobody;
  AckWatch ack_watch_;

  uint64_t announced_version_ = 0;  // The last one sent on this connection.
  base::Stamp sent_stamp_ = 0;      // Likewise.
  Heartbeats heartbeats_;
  Heartbeats heartbeat_replies_;
  SendQueue queue_;
  base::Rope writing_;  // A member, so that its memory is reused.
  size_t sending_bytes_ = 0;
  uint64_t bytes_sent_ = 0;
};

}  // namespace server
