#include "server/peer/peers.h"

#include <sys/socket.h>

#include <algorithm>
#include <cstring>

#include "raft/codec.h"
#include "server/cluster/text_lines.h"
#include "server/io/socket.h"
#include "server/logging/logging.h"
#include "server/peer/inbound_timeout.h"

namespace server {
namespace {

constexpr size_t kNamelessMax = 64;  // Connections whose peer has not said who it is.
constexpr uint64_t kTickStepMaxMs = 100;
constexpr uint64_t kInboundLookEveryMs = 250;
// Of what came in the middle of a turn and waits for its end.
constexpr size_t kLateBytesMax = 32 << 20;
constexpr size_t kLateOverheadBytes = 128;
constexpr size_t kGreetingBytesMax = 64 << 10;  // Until a peer has said who it is.

bool IsOfElection(const raft::Message& message) {
  return std::holds_alternative<raft::PreVoteRequest>(message) ||
         std::holds_alternative<raft::PreVoteReply>(message) ||
         std::holds_alternative<raft::VoteRequest>(message) ||
         std::holds_alternative<raft::VoteReply>(message) ||
         std::holds_alternative<raft::TimeoutNow>(message);
}

}  // namespace

// A connection that a peer dialled: says who it is first, then frames come, and we answer only with
// our own announcement.
class Peers::Inbound final : public Socket::User {
 public:
  Inbound(Peers& peers, Handle<uv_stream_t> stream, std::unique_ptr<TlsSession> session)
      : peers_(peers), reader_(kGreetingBytesMax) {
    sockaddr_storage address{};
    int length = sizeof address;
    auto* raw = reinterpret_cast<sockaddr*>(&address);
    if (uv_tcp_getpeername(reinterpret_cast<uv_tcp_t*>(stream.get()), raw, &length) == 0) {
      from_ = HostText(raw);
    }
    int file = -1;
    if (uv_fileno(reinterpret_cast<uv_handle_t*>(stream.get()), &file) == 0) SetPeerOptions(file);
    socket_ = std::make_unique<Socket>(std::move(stream), std::move(session), *this);
    (void)socket_->Read(
        BufferOf({peers_.env_.loop.read_buffer().data(), peers_.env_.loop.read_buffer().size()}));
  }

  void Close() {
    if (socket_ == nullptr) return;
    socket_.reset();
    peers_.OnInboundClosed(*this);
  }
  // Without the loop, which a long command keeps from turning. A stranger can wait.
  void ReceiveNow(char* buffer, size_t size) {
    if (closed() || receiving_ || node_ == raft::kNobody) return;
    uv_os_fd_t file = -1;
    if (uv_fileno(reinterpret_cast<uv_handle_t*>(socket_->stream()), &file) != 0) return;
    // Its end is for the loop to find.
    const ssize_t received = recv(file, buffer, size, MSG_DONTWAIT);
    if (received > 0) socket_->Take({buffer, static_cast<size_t>(received)});
  }
  bool closed() const { return socket_ == nullptr; }
  raft::NodeId node() const { return node_; }
  int64_t created_ms() const { return created_ms_; }
  uint64_t messages_received() const { return messages_received_; }
  bool is_silent() const { return patience_.IsOver(peers_.attentive_ms_); }

 private:
  void OnEnded(int) override { Close(); }
  void OnTlsFailed(const std::string& why) override {
    peers_.env_.observer.OnCallerFailed(from_, why);
  }
  void OnReceived(std::string_view bytes) override {
    if (!peers_.mid_iteration_) peers_.TakeLate();
    receiving_ = true;
    ReadFrames(bytes);
    receiving_ = false;
  }
  void ReadFrames(std::string_view bytes) {
    patience_.Heard(peers_.attentive_ms_);
    bytes_received_ += bytes.size();
    peers_.env_.events.OnBytesReceived(bytes.size());
    if (traffic_ != nullptr) traffic_->received += bytes.size();
    reader_.Feed(bytes);
    raft::FrameReader::Frame frame;
    while (!closed()) {
      const auto outcome = reader_.Next(frame);
      if (outcome == raft::FrameReader::Outcome::kNeedMore) return;
      if (outcome == raft::FrameReader::Outcome::kCorrupt) {  // A stranger, or a broken link.
        const bool is_first = bytes_received_ == bytes.size();
        if (is_first && !socket_->encrypted() && LooksLikeTls(bytes)) {
          OnTlsFailed("it speaks TLS, and this node does not");
        }
        return Close();
      }
      ++messages_received_;
      if (frame.header.kind == static_cast<uint8_t>(PeerFrame::kAnnouncement)) {
        if (!OnAnnouncement(frame.payload)) return Close();
      } else if (node_ == raft::kNobody) {
        return Close();
      } else if (frame.header.kind == static_cast<uint8_t>(PeerFrame::kAnnouncementAgain)) {
        if (!OnAnnouncement(std::string(announcement_text_))) return Close();
      } else if (frame.header.kind == static_cast<uint8_t>(PeerFrame::kHeartbeats)) {
        if (!OnHeartbeats(frame, heartbeats_, /*are_replies=*/false)) return Close();
      } else if (frame.header.kind == static_cast<uint8_t>(PeerFrame::kHeartbeatReplies)) {
        if (!OnHeartbeats(frame, heartbeat_replies_, /*are_replies=*/true)) return Close();
      } else if (frame.header.kind == static_cast<uint8_t>(PeerFrame::kPart)) {
        const std::optional<raft::FrameReader::Frame> whole = parts_.Add(frame);
        if (parts_.bad()) return Close();
        if (whole) peers_.OnFrame(announcement_, node_, *whole);
      } else {
        peers_.OnFrame(announcement_, node_, frame);
      }
    }
  }

  // Read also where they mean nothing to us (another cluster's), so that both ends keep the same.
  bool OnHeartbeats(const raft::FrameReader::Frame& frame, HeartbeatReader& reader,
                    bool are_replies) {
    const bool ours =
        !peers_.cluster_id_.empty() && frame.header.incarnation == peers_.incarnation_;
    if (ours) Beat();
    return reader.Read(frame.payload, [&](const HeartbeatRow& row) {
      if (ours) peers_.OnHeartbeat(node_, row, are_replies);
    });
  }

  // A sign of life, as the failure detector counts them.
  void Beat() {
    pulse_->Beat(peers_.env_.state.time.monotonic_ms);
    peers_.OnBeat(node_);
  }

  bool OnAnnouncement(std::string_view text) {
    const bool first = node_ == raft::kNobody;
    // Mostly it says what it said before.
    if (peers_.mid_iteration_) return KeepAnnouncement(text);
    if (first || text != announcement_text_) {
      std::optional<Announcement> announcement = DecodeAnnouncement(text);
      if (!announcement) return false;
      node_ = *NodeIdOf(announcement->node);
      announcement_ = std::move(*announcement);
      announcement_text_ = text;
    }
    if (!peers_.Acceptable(announcement_, from_)) return false;
    if (first) {
      pulse_ = peers_.env_.pulses.Of(node_);
      traffic_ = &peers_.traffic_[node_];
      traffic_->received += bytes_received_;
      patience_.Named(peers_.attentive_ms_);
      peers_.env_.events.OnGreeted(announcement_.node, announcement_.election_timeout_ms);
      reader_.set_payload_bytes_max(kPeerPayloadBytesMax);
      const std::string greeting = peers_.Greeting();
      (void)socket_->TryWrite(greeting);
    }
    Beat();
    peers_.env_.observer.OnAnnouncement(announcement_, from_);
    return true;
  }

  bool KeepAnnouncement(std::string_view text) {
    Beat();
    if (text == announcement_text_) return true;  // It will be said again.
    peers_.KeepLate(text.size(), [this, &peers = peers_, own = std::string(text)] {
      const auto is_this = [this](const auto& inbound) { return inbound.get() == this; };
      if (std::ranges::any_of(peers.inbound_, is_this) && !OnAnnouncement(own)) Close();
    });
    return true;
  }

  Peers& peers_;
  std::unique_ptr<Socket> socket_;
  bool receiving_ = false;
  raft::FrameReader reader_;
  PartJoiner parts_{kPeerPayloadBytesMax};
  HeartbeatReader heartbeats_;
  HeartbeatReader heartbeat_replies_;
  std::string from_;  // The address that it dials from.
  Announcement announcement_;
  std::string announcement_text_;
  raft::NodeId node_ = raft::kNobody;
  std::shared_ptr<PeerPulses::Pulse> pulse_;  // Once it is named.
  int64_t created_ms_ = peers_.env_.state.time.wall_ms;
  uint64_t messages_received_ = 0;
  uint64_t bytes_received_ = 0;
  PeerTraffic* traffic_ = nullptr;  // Once it is named.
  InboundTimeout patience_{peers_.attentive_ms_};
};

class Peers::PartitionTransport final : public raft::Transport {
 public:
  PartitionTransport(Peers& peers, uint32_t partition) : peers_(peers), partition_(partition) {}
  void set_self(raft::NodeId self) { self_ = self; }
  void Send(raft::NodeId to, raft::Message message) override {
    peers_.SendRaft(partition_, self_, to, message);
  }

 private:
  Peers& peers_;
  const uint32_t partition_;
  raft::NodeId self_ = raft::kNobody;
};

Peers::Peers(const Environment& environment)
    : env_(environment),
      election_timeouts_(static_cast<uint64_t>(env_.state.settings->election_timeout_ms)) {}
Peers::~Peers() = default;

bool Peers::Start(const std::vector<std::string>& hosts, int bus_port) {
  std::string error = "none of the addresses of `bind` is there";
  constexpr int kBacklog = 128;
  const auto accept = [this](Handle<uv_stream_t> stream) {
    MakeRoomForInbound();
    auto session = env_.state.settings->tls_cluster ? env_.tls->AcceptPeer() : nullptr;
    inbound_.push_back(std::make_unique<Inbound>(*this, std::move(stream), std::move(session)));
  };
  bool listens =
      Listener::Bind(env_.loop.raw(), hosts, {.number = bus_port, .first = env_.state.index == 0},
                     accept, listeners_, error) &&
      !listeners_.empty();
  for (const auto& listener : listeners_) listens = listens && listener->Listen(kBacklog, error);
  if (!listens) logging::Error("cannot listen for peers: {}", error);
  return listens;
}

raft::Transport& Peers::TransportFor(uint32_t partition, raft::NodeId self) {
  std::unique_ptr<PartitionTransport>& transport = transports_[partition];
  if (!transport) transport = std::make_unique<PartitionTransport>(*this, partition);
  transport->set_self(self);
  return *transport;
}

PeerLink* Peers::LinkTo(raft::NodeId node) const {
  const auto found = by_node_.find(node);
  return found == by_node_.end() ? nullptr : found->second;
}

std::vector<LinkStatus> Peers::Status() const {
  std::vector<LinkStatus> status;
  for (const auto& [node, link] : by_node_) {
    status.push_back({.peer = node,
                      .outgoing = true,
                      .created_ms = link->created_ms,
                      .queued_bytes = link->queued_bytes(),
                      .messages_sent = link->messages_sent,
                      .messages_received = 0});
  }
  for (const auto& inbound : inbound_) {
    if (inbound->node() == raft::kNobody) continue;
    status.push_back({.peer = inbound->node(),
                      .outgoing = false,
                      .created_ms = inbound->created_ms(),
                      .queued_bytes = 0,
                      .messages_sent = 0,
                      .messages_received = inbound->messages_received()});
  }
  return status;
}

bool Peers::connected(raft::NodeId node) const { return LinkTo(node) != nullptr; }

void Peers::Flush() {
  TakeLate();
  SendUnsent();
  for (const auto& link : links_) {
    GatherHeartbeats(*link);
    link->Flush();
    if (link->bytes_sent != 0) CountSent(*link);
  }
  for (const auto& link : retired_) {
    link->Flush();
    if (link->bytes_sent != 0) CountSent(*link);
  }
  removed_inbound_.clear();
}

// What was sent before the peer has said who it is counts with the rest.
void Peers::CountSent(PeerLink& link) {
  if (link.last_node() == raft::kNobody) return;
  const uint64_t bytes = std::exchange(link.bytes_sent, 0);
  traffic_[link.last_node()].sent += bytes;
  env_.events.OnBytesSent(bytes);
}

void Peers::ReceiveNow() {
  if (mid_iteration_ || late_bytes_ > kLateBytesMax) return;
  if (!late_buffer_) late_buffer_ = std::make_unique<char[]>(env_.loop.read_buffer().size());
  mid_iteration_ = true;
  for (size_t i = inbound_.size(); i > 0; --i) {  // Some may close.
    inbound_[i - 1]->ReceiveNow(late_buffer_.get(), env_.loop.read_buffer().size());
  }
  mid_iteration_ = false;
}

void Peers::KeepLate(size_t bytes, std::function<void()> work) {
  late_bytes_ += bytes + kLateOverheadBytes;
  late_.push_back(std::move(work));
}

void Peers::TakeLate() {
  while (!late_.empty()) {
    const std::function<void()> work = std::move(late_.front());
    late_.pop_front();
    work();
  }
  late_bytes_ = 0;
}

void Peers::Tick(uint64_t monotonic_ms) {
  for (const auto& link : links_) link->Tick(monotonic_ms);
  DialUnreached(monotonic_ms);
  AbandonCalls(monotonic_ms);
  if (doubt_end_ms_ != 0 && monotonic_ms >= doubt_end_ms_) {
    doubt_end_ms_ = 0;
    env_.events.OnLeasesChanged();
  }
  CloseSilentInbound(monotonic_ms);
}

void Peers::CloseSilentInbound(uint64_t monotonic_ms) {
  attentive_ms_ += std::min(monotonic_ms - last_tick_ms_, kTickStepMaxMs);
  last_tick_ms_ = monotonic_ms;
  if (attentive_ms_ - last_inbound_look_ms_ < kInboundLookEveryMs) return;
  last_inbound_look_ms_ = attentive_ms_;
  for (size_t i = inbound_.size(); i > 0; --i) {
    if (inbound_[i - 1]->is_silent()) inbound_[i - 1]->Close();
  }
}

// Strangers must not take all files; who means it has said its name long before it is the oldest.
void Peers::MakeRoomForInbound() {
  const auto is_nameless = [](const auto& inbound) { return inbound->node() == raft::kNobody; };
  const auto nameless = std::count_if(inbound_.begin(), inbound_.end(), is_nameless);
  if (static_cast<size_t>(nameless) < kNamelessMax) return;
  (*std::find_if(inbound_.begin(), inbound_.end(), is_nameless))->Close();
}

void Peers::OnInboundClosed(Inbound& inbound) {
  const auto held = std::find_if(inbound_.begin(), inbound_.end(),
                                 [&](const auto& other) { return other.get() == &inbound; });
  if (held == inbound_.end()) return;
  if (inbound.node() != raft::kNobody) env_.events.OnInboundClosed(inbound.node());
  removed_inbound_.push_back(std::move(*held));
  inbound_.erase(held);
}

void Peers::OnFrame(const Announcement& from, raft::NodeId from_id,
                    const raft::FrameReader::Frame& frame) {
  const bool is_raft = frame.header.kind == static_cast<uint8_t>(PeerFrame::kRaft);
  if (mid_iteration_ && (!is_raft || env_.inbox.HasReplica(frame.header.partition))) {
    return KeepLate(frame.payload.size(),
                    [this, from, from_id, header = frame.header, own = std::string(frame.payload)] {
                      OnFrame(from, from_id, {header, own});
                    });
  }
  switch (static_cast<PeerFrame>(frame.header.kind)) {
    case PeerFrame::kPrepare:
    case PeerFrame::kPrepared:
    case PeerFrame::kRegistry:
      return env_.observer.OnFormingFrame(from.node, static_cast<PeerFrame>(frame.header.kind),
                                          frame.payload);
    default:
      break;
  }
  // A frame of another cluster, or of this node's life before it joined.
  if (cluster_id_.empty() || frame.header.incarnation != incarnation_) return;
  switch (static_cast<PeerFrame>(frame.header.kind)) {
    case PeerFrame::kRaft:
      if (std::optional<raft::Message> message = raft::Decode(frame.payload)) {
        Deliver({.partition = frame.header.partition,
                 .from = ReplicaIdOf(from_id, frame.header.from_generation),
                 .to = frame.header.to_generation},
                std::move(*message));
      }
      return;
    case PeerFrame::kCall:
    case PeerFrame::kCallReply:
    case PeerFrame::kCallEnd:
    case PeerFrame::kPublish:
    case PeerFrame::kRelay:
      return env_.inbox.OnClientFrame(from_id, static_cast<PeerFrame>(frame.header.kind),
                                      frame.header.partition, frame.payload);
    case PeerFrame::kDigest:
      return env_.inbox.OnDigest({.partition = frame.header.partition,
                                  .from = ReplicaIdOf(from_id, frame.header.from_generation),
                                  .to = frame.header.to_generation},
                                 frame.payload);
    default:
      return;  // A newer version's.
  }
}

void Peers::Deliver(const Envelope& envelope, raft::Message message) {
  if (out_of_elections_ && IsOfElection(message)) return;
  if (mid_iteration_ && env_.inbox.HasReplica(envelope.partition)) {
    return KeepLate(0,
                    [this, envelope, message = std::move(message)] { Deliver(envelope, message); });
  }
  env_.inbox.OnRaftMessage(envelope, std::move(message));
}

void Peers::OnHeartbeat(raft::NodeId from_node, const HeartbeatRow& row, bool is_reply) {
  const Envelope envelope{
      .partition = row.partition, .from = ReplicaIdOf(from_node, row.from), .to = row.to};
  if (is_reply) {
    Deliver(envelope,
            raft::HeartbeatReply{.term = row.term, .round = row.round, .last = row.value});
  } else {
    Deliver(envelope, raft::Heartbeat{.term = row.term, .commit = row.value, .round = row.round});
  }
}

}  // namespace server
