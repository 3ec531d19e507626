// Listens on the cluster bus, owns the accepted links, and closes them when they time out.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "server/api/peer_status.h"
#include "server/cluster/peer/frame_router.h"
#include "server/cluster/peer/link_timeouts.h"
#include "server/cluster/peer/peer_events.h"
#include "server/cluster/peer/send_queue.h"
#include "server/platform/io/listener.h"
#include "server/platform/io/socket.h"
#include "server/platform/io/timer.h"

namespace server {

// A connection that a peer has dialled. The peer sends its announcement first and then other
// frames. This node sends only its part of the handshake (link_proof.h).
class InboundLink final : public Socket::User {
 public:
  struct Context {
    const PeerEnvironment& env;
    const LocalIdentity& identity;
    FrameRouter& router;
    const RunningClock& clock;
    std::map<raft::NodeId, PeerTraffic>& traffic;
    std::span<char> read_buffer;
    std::function<void(raft::NodeId)> on_beat;  // A heartbeat frame or an announcement arrived.
    // The closed link must stay alive until the end of the event loop iteration.
    std::function<void(InboundLink&)> on_closed;
  };

  // `context` must outlive the link. `session` is null for a plain connection.
  InboundLink(const Context& context, Stream stream, std::unique_ptr<TlsSession> session);

  void Close();

  raft::NodeId node() const { return node_; }
  bool identified() const { return node_ != raft::kNobody; }
  bool timed_out() const { return timeout_.IsOver(context_.clock.now_ms()); }
  LinkStatus Status() const;

 private:
  using Frame = raft::FrameReader::Frame;

  void OnReceived(std::string_view bytes) override;
  void OnEnded(Socket::End) override { Close(); }
  void OnTlsFailed(const std::string& why) override;
  // These return false if the link must be closed.
  bool OnFrame(const Frame& frame);
  bool OnHandshake(PeerFrame kind, std::string_view payload);
  bool EndHandshake(bool proven);
  bool OnHeartbeats(const Frame& frame, bool are_replies);
  bool OnAnnouncement(std::string_view text);
  bool ReportAnnouncement();
  void OnIdentified();
  void Reply(PeerFrame kind, std::string_view payload);
  void PauseForMemory();
  void RequestKills();
  void Beat();

  const Context& context_;
  const std::string host_;  // The peer's address.
  const int64_t created_ms_;
  std::unique_ptr<Socket> socket_;  // Null once closed.
  InboundTimeout timeout_;
  raft::FrameReader reader_;
  PartJoiner parts_{kPeerPayloadBytesMax};
  Timer pause_timer_;
  uint64_t paused_ms_ = 0;   // In all, for the frame that is being joined.
  uint64_t checked_ms_ = 0;  // When that was last updated.
  bool is_paused_ = false;
  HeartbeatReader heartbeats_;
  HeartbeatReader heartbeat_replies_;
  uint64_t messages_received_ = 0;
  uint64_t bytes_received_ = 0;
  std::string greeting_;
  std::string nonce_;  // Empty until the challenge is sent.

  // These are set once the peer has identified itself.
  raft::NodeId node_ = raft::kNobody;
  std::shared_ptr<const Announcement> announcement_;
  std::string announcement_text_;
  std::shared_ptr<PeerPulses::Pulse> pulse_;
  PeerTraffic* traffic_ = nullptr;
};

class InboundLinks {
 public:
  InboundLinks(const PeerEnvironment& env, const LocalIdentity& identity, FrameRouter& router,
               std::map<raft::NodeId, PeerTraffic>& traffic,
               std::function<void(raft::NodeId)> on_beat);

  // Peers documents this.
  bool Start(const std::vector<std::string>& hosts, int bus_port);

  // A busy peer may be silent on its shards' links for long, so this takes the slow clock.
  void Tick(uint64_t slow_ms);
  bool flush_needed() const { return !closed_.empty(); }
  void Flush() { closed_.clear(); }
  void AppendStatus(std::vector<LinkStatus>& status) const;

 private:
  void LimitUnidentified();
  void Steer();
  void OnClosed(InboundLink& link);

  const PeerEnvironment& env_;
  RunningClock clock_;
  uint64_t checked_ms_ = 0;  // On clock_.
  // Larger than the clients' buffer, so that most frames arrive whole and need no copy.
  std::unique_ptr<std::array<char, 4 * SendQueue::kChunkBytes>> read_buffer_ =
      std::make_unique_for_overwrite<std::array<char, 4 * SendQueue::kChunkBytes>>();
  const InboundLink::Context context_;
  std::vector<std::unique_ptr<InboundLink>> links_;  // Oldest first.
  std::vector<std::unique_ptr<InboundLink>> closed_;
  std::vector<std::unique_ptr<Listener>> listeners_;
};

}  // namespace server
