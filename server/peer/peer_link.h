// One outgoing link: dials its endpoint until it is up, again when it breaks, and sends what a turn
// has gathered.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "discovery/backoff.h"
#include "discovery/endpoint.h"
#include "discovery/resolver.h"
#include "raft/frame.h"
#include "server/cluster/announcement.h"
#include "server/io/handle.h"
#include "server/io/socket.h"
#include "server/peer/heartbeat_rows.h"
#include "server/peer/peer_socket.h"
#include "server/peer/send_queue.h"

namespace server {

// The address without the port, as text.
std::string HostText(const sockaddr* address);

// False if the text is no IPv4 or IPv6 address.
bool ReadAddress(const std::string& text, uint16_t port, sockaddr_storage& address);

bool IsAddress(const std::string& text);  // And not a name.

class PeerLink final : public Socket::User {
 public:
  // Not needed: the peer is this node itself, or one that is reached already. Who is dialled by a
  // name may be somebody else before long.
  enum class Verdict { kAccept, kRefuse, kNotNeeded };
  struct Events {
    // The peer has said who it is. What is not accepted is closed, and dialled again later.
    std::function<Verdict(PeerLink& link, const Announcement& announcement)> on_up;
    // An established link broke; `refused`: and the peer's port is closed now, so its process is
    // gone.
    std::function<void(PeerLink& link)> on_down;
    // After that, or when a dial has failed.
    std::function<void(PeerLink& link)> on_failed;
    std::function<void(PeerLink& link)> on_refused;
    // Why a connection did not come to be, or broke: for the log. May be empty.
    std::function<void(PeerLink& link, const std::string& why)> on_tls_failed = nullptr;
  };

  // `dial_session` makes the TLS session of a connection; null: there is no TLS.
  using DialSession = std::function<std::unique_ptr<TlsSession>()>;
  PeerLink(uv_loop_t* loop, discovery::Resolver& resolver, discovery::Endpoint endpoint,
           Events events, DialSession dial_session = nullptr);
  ~PeerLink() override;

  const discovery::Endpoint& endpoint() const { return endpoint_; }
  raft::NodeId node() const { return node_; }  // kNobody while it is not up.
  bool up() const { return node_ != raft::kNobody; }
  // Whom it reached last; kNobody before the first time.
  raft::NodeId last_node() const { return last_node_; }
  // The first frame of each connection; `number` tells it from others.
  void set_greeting(std::string frame, uint64_t number) {
    greeting_ = std::move(frame);
    greeting_number_ = number;
  }
  // From where it dials addresses of the same family, if this machine has it; empty: as the system
  // chooses.
  void set_source(std::string address) { source_ = std::move(address); }
  // The number of the greeting that the peer was sent last on this connection.
  uint64_t said() const { return said_; }
  void set_said(uint64_t number) { said_ = number; }
  uint32_t features() const { return features_; }    // Of the peer, while it is up.
  const std::string& host() const { return host_; }  // The address that was dialled last.
  // For how long no byte has been acknowledged, though some were on their way, when WatchSilence
  // looked last.
  uint64_t silent_ms() const { return silent_ms_; }
  void WatchSilence(uint64_t now_ms);
  bool IsDrained() const;  // The peer's kernel has all that was sent.
  // Frames were sent on this connection that must not be overtaken: see Peers::OrderedLinkTo.
  bool carries_ordered = false;
  bool tried() const { return tried_; }       // A dial has ended, however it ended.
  void Close() { Break(/*refused=*/false); }  // To be dialled again.
  void DialSoon() { redial_at_ms_ = 0; }      // If it is down: with the next tick.

  // The queue that Flush sends. Null while the link is down or its backlog is at the limit, which
  // bounds the memory spent on a dead peer. The caller then drops the frame, and Raft resends it.
  SendQueue* Queue();
  std::string* Buffer() {  // For small frames, which leave first.
    SendQueue* queue = Queue();
    return queue != nullptr ? &queue->urgent() : nullptr;
  }
  void Flush();
  // What the socket takes at once, in the middle of a turn; if the link is broken, Flush will see.
  void TryFlush();
  void Tick(uint64_t monotonic_ms);

  // For CLUSTER LINKS.
  int64_t created_ms = 0;  // Unix time at which it came up.
  uint64_t messages_sent = 0;
  uint64_t bytes_sent = 0;  // Until they are taken to be counted.
  size_t queued_bytes() const { return queue_.bytes() + sending_bytes_; }

  // Heartbeats and answers of a turn, gathered for one frame each.
  struct Heartbeats {
    std::vector<HeartbeatRow> rows;
    HeartbeatWriter writer;
  };
  Heartbeats heartbeats;
  Heartbeats heartbeat_replies;

 private:
  struct Dial;
  void Resolve();
  void OnResolved(const discovery::AddressAnswer& answer);
  void Connect(const sockaddr* address);
  void OnConnected(int status);
  void OnReceived(std::string_view bytes) override;
  void OnEnded(int status) override;
  void OnTlsFailed(const std::string& why) override;
  void SendLater(std::string_view bytes);
  void Break(bool refused);

  uv_loop_t* loop_;
  discovery::Resolver& resolver_;
  const discovery::Endpoint endpoint_;
  std::string source_;
  Events events_;
  std::string greeting_;
  uint64_t greeting_number_ = 0;
  uint64_t said_ = 0;
  uint32_t features_ = 0;
  static constexpr unsigned kReadBytes = 4096;

  const DialSession dial_session_;
  Handle<uv_stream_t> dialled_;     // While it connects.
  std::unique_ptr<Socket> socket_;  // Once it has.
  std::array<char, kReadBytes> read_buffer_;
  std::shared_ptr<PeerLink*> self_;  // Null inside once this is gone: callbacks of libuv ask it.
  std::unique_ptr<raft::FrameReader> reader_;
  std::string host_;
  raft::NodeId node_ = raft::kNobody;
  raft::NodeId last_node_ = raft::kNobody;
  bool dialling_ = false;
  bool tried_ = false;
  uint64_t generation_ = 0;  // Of the connection: late callbacks of an earlier one are ignored.
  uint64_t dials_ = 0;       // Of the addresses that a name has, each is tried in its turn.
  AckWatch ack_watch_;
  uint64_t silent_ms_ = 0;
  SendQueue queue_;
  std::string writing_;  // Kept for its memory.
  size_t sending_bytes_ = 0;
  uint64_t now_ms_ = 0;
  uint64_t redial_at_ms_ = 0;
  uint64_t dial_age_ms_ = 0;  // While it connects.
  uint64_t pause_ms_ = 0;     // Before the next dial, if the backoff is not to decide.
  discovery::Backoff backoff_;
};

}  // namespace server
