#include "server/cluster/peer/inbound_links.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/little_endian.h"
#include "server/cluster/peer/link_proof.h"
#include "server/cluster/peer/peer_socket.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

constexpr size_t kFirstFrameBytesMax = 64 << 10;  // Applies until the peer has identified itself.

constexpr ptrdiff_t kUnidentifiedMax = 64;
constexpr uint64_t kTimeoutCheckEveryMs = 250;

}  // namespace

InboundLink::InboundLink(const Context& context, Stream stream, std::unique_ptr<TlsSession> session)
    : context_(context),
      host_(PeerHostOf(stream)),
      created_ms_(context.env.state.time.wall_ms),
      socket_(std::make_unique<Socket>(std::move(stream), std::move(session), *this)),
      timeout_(context.clock.now_ms()),
      reader_(kFirstFrameBytesMax),
      pause_timer_(context.env.loop, [this] { PauseForMemory(); }) {
  SetPeerOptions(socket_->file_descriptor());
  socket_->PaceHandshake(context.env.loop, SetupKind::kPeerHandshake);
  (void)socket_->Read(context.read_buffer);
}

void InboundLink::Close() {
  if (socket_ == nullptr) return;
  socket_.reset();
  context_.on_closed(*this);
}

LinkStatus InboundLink::Status() const {
  return {.peer = node_,
          .outgoing = false,
          .created_ms = created_ms_,
          .queued_bytes = 0,
          .messages_sent = 0,
          .messages_received = messages_received_};
}

void InboundLink::OnTlsFailed(const std::string& why) {
  context_.env.observer.OnCallerFailed(host_, why);
}

void InboundLink::OnReceived(std::string_view bytes) {
  timeout_.OnReceived(context_.clock.now_ms());
  bytes_received_ += bytes.size();
  context_.env.events.OnBytesReceived(bytes.size());
  if (traffic_ != nullptr) traffic_->received += bytes.size();
  reader_.Feed(bytes);
  Frame frame;
  while (socket_ != nullptr) {
    const auto outcome = reader_.Next(frame);
    if (outcome == raft::FrameReader::Outcome::kNeedMore) return PauseForMemory();
    if (outcome == raft::FrameReader::Outcome::kCorrupt) {  // Not a peer, or damaged data.
      const bool is_first = bytes_received_ == bytes.size();
      if (is_first && !socket_->encrypted() && LooksLikeTls(bytes)) {
        OnTlsFailed("it speaks TLS, and this node does not");
      }
      if (identified()) logging::Warn("node {} has sent a damaged frame", announcement_->node);
      return Close();
    }
    ++messages_received_;
    if (!OnFrame(frame)) return Close();
  }
}

// The reply of a read is dropped if it finds no memory. Heartbeats wait behind it, so the pause
// must stay well below the election timeout.
void InboundLink::PauseForMemory() {
  constexpr uint64_t kStepMs = 10;
  if (socket_ == nullptr) return;
  const ShardState& state = context_.env.state;
  const uint64_t now_ms = state.time.monotonic_ms;
  if (is_paused_) paused_ms_ += now_ms - checked_ms_;
  checked_ms_ = now_ms;
  const bool pauses = parts_.AwaitsMemory(2 * context_.read_buffer.size(), state.memory) &&
                      paused_ms_ < static_cast<uint64_t>(state.settings->election_timeout_ms) / 3;
  if (pauses) pause_timer_.After(kStepMs);
  if (pauses == std::exchange(is_paused_, pauses)) return;
  if (pauses) return socket_->StopReading();
  if (!socket_->Read(context_.read_buffer)) Close();
}

bool InboundLink::OnFrame(const Frame& frame) {
  const auto kind = static_cast<PeerFrame>(frame.header.kind);
  if (!identified()) return OnHandshake(kind, frame.payload);
  switch (kind) {
    case PeerFrame::kAnnouncement:
      return OnAnnouncement(frame.payload);
    case PeerFrame::kAnnouncementAgain:
      return ReportAnnouncement();
    case PeerFrame::kHeartbeats:
    case PeerFrame::kHeartbeatReplies:
      return OnHeartbeats(frame, kind == PeerFrame::kHeartbeatReplies);
    case PeerFrame::kPart:
      if (const std::optional<Frame> whole = parts_.Add(frame, context_.env.state.memory)) {
        context_.router.OnFrame(announcement_->node, node_, *whole, &parts_.joined());
        parts_.Release();
      }
      if (parts_.empty()) paused_ms_ = 0;
      return !parts_.bad();
    default:
      context_.router.OnFrame(announcement_->node, node_, frame, /*joined=*/nullptr);
      if (kind == PeerFrame::kBusy) RequestKills();
      return true;
  }
}

bool InboundLink::OnHandshake(PeerFrame kind, std::string_view payload) {
  const std::vector<std::string>& secrets = context_.identity.secrets();
  if (kind != (nonce_.empty() ? PeerFrame::kAnnouncement : PeerFrame::kProof)) return false;
  if (nonce_.empty()) {
    greeting_ = payload;
    if (secrets.empty() || !HasChallenge(greeting_)) return EndHandshake(/*proven=*/false);
    nonce_ = NewNonce();
    Reply(PeerFrame::kChallenge, nonce_);
    return true;
  }
  const LinkProof proof(greeting_, nonce_);
  const std::string* shared = proof.Verify(LinkProof::Side::kDialler, secrets, payload);
  if (shared != nullptr)
    Reply(PeerFrame::kProof, proof.Make(LinkProof::Side::kListener, {shared, 1}));
  return EndHandshake(shared != nullptr);
}

bool InboundLink::EndHandshake(bool proven) {
  const std::string greeting = std::exchange(greeting_, {});
  if (proven) return OnAnnouncement(greeting);
  const std::optional<Announcement> peer = DecodeAnnouncement(greeting);
  if (!peer) return false;
  if (context_.identity.AdmitsUnproven(*peer, /*dialled=*/false)) return OnAnnouncement(greeting);
  Reply(PeerFrame::kRefusal, context_.identity.has_cluster() ? "1" : "0");
  context_.env.observer.OnUnproven(Unproven::kPeer, host_);
  return false;
}

void InboundLink::Reply(PeerFrame kind, std::string_view payload) {
  std::string frame;
  raft::AppendFrame({.kind = static_cast<uint8_t>(kind)}, payload, frame);
  (void)socket_->TryWrite(frame);
}

// A thread that runs a script reads no link, but the node's stand-in reads its own connection.
void InboundLink::RequestKills() {
  for (const uint64_t serial : context_.env.state.counters.scripts.KillsFor(node_)) {
    std::string payload;
    base::PutInteger(serial, payload);
    Reply(PeerFrame::kKillScript, payload);
  }
}

// Frames of another cluster are decoded too, so that both ends remember the same rows.
bool InboundLink::OnHeartbeats(const Frame& frame, bool are_replies) {
  const bool ours = context_.identity.IsFromOwnCluster(frame.header);
  if (ours) Beat();
  HeartbeatReader& reader = are_replies ? heartbeat_replies_ : heartbeats_;
  return reader.Read(frame.payload, [&](const HeartbeatRow& row) {
    if (ours) context_.router.OnHeartbeat(node_, row, are_replies);
  });
}

bool InboundLink::OnAnnouncement(std::string_view text) {
  if (identified() && text == announcement_text_) return ReportAnnouncement();
  std::optional<Announcement> decoded = DecodeAnnouncement(text);
  if (!decoded || (identified() && decoded->node != announcement_->node)) return false;
  node_ = *NodeIdOf(decoded->node);
  announcement_ = std::make_shared<const Announcement>(std::move(*decoded));
  announcement_text_ = text;
  return ReportAnnouncement();
}

bool InboundLink::ReportAnnouncement() {
  if (!context_.identity.Accepts(*announcement_, host_, context_.env.observer)) return false;
  if (pulse_ == nullptr) OnIdentified();
  Beat();
  context_.env.observer.OnAnnouncement(announcement_, host_);
  return true;
}

void InboundLink::OnIdentified() {
  pulse_ = context_.env.pulses.Of(node_);
  traffic_ = &context_.traffic[node_];
  traffic_->received += bytes_received_;
  timeout_.OnIdentified(context_.clock.now_ms());
  context_.env.events.OnGreeted(announcement_->node, announcement_->election_timeout_ms);
  reader_.set_payload_bytes_max(kPeerPayloadBytesMax);
  (void)socket_->TryWrite(context_.identity.announcement_frame());
}

// Records a sign of life for the failure detector.
void InboundLink::Beat() {
  pulse_->Beat(context_.env.state.time.monotonic_ms);
  context_.on_beat(node_);
}

InboundLinks::InboundLinks(const PeerEnvironment& env, const LocalIdentity& identity,
                           FrameRouter& router, std::map<raft::NodeId, PeerTraffic>& traffic,
                           std::function<void(raft::NodeId)> on_beat)
    : env_(env),
      context_{.env = env,
               .identity = identity,
               .router = router,
               .clock = clock_,
               .traffic = traffic,
               .read_buffer = *read_buffer_,
               .on_beat = std::move(on_beat),
               .on_closed = [this](InboundLink& link) { OnClosed(link); }} {}

bool InboundLinks::Start(const std::vector<std::string>& hosts, int bus_port) {
  std::string error = "none of the addresses of `bind` is there";
  constexpr int kBacklog = 128;
  const auto accept = [this](Stream stream) {
    LimitUnidentified();
    SetNoDelay(stream);  // The handshake writes two frames in a row.
    auto session = env_.state.settings->tls_cluster ? env_.tls->AcceptPeer() : nullptr;
    links_.push_back(
        std::make_unique<InboundLink>(context_, std::move(stream), std::move(session)));
  };
  bool listens =
      Listener::Bind(env_.loop, hosts, {.number = bus_port, .first = env_.state.index == 0}, accept,
                     listeners_, error) &&
      !listeners_.empty();
  for (const auto& listener : listeners_) listens = listens && listener->Listen(kBacklog, error);
  if (!listens) logging::Error("cannot listen for peers: {}", error);
  Steer();
  return listens;
}

void InboundLinks::Steer() {
  const ShardState& state = env_.state;
  if (state.shards == 1) return;
  const bool has_several = state.topology->formed && state.partitions() > 1;
  for (const auto& listener : listeners_)
    listener->PreferFirst(state.ServesOnHomeShard() && !has_several);
}

void InboundLinks::Tick(uint64_t slow_ms) {
  clock_.Tick(slow_ms);
  if (clock_.now_ms() - checked_ms_ < kTimeoutCheckEveryMs) return;
  checked_ms_ = clock_.now_ms();
  Steer();
  for (size_t i = links_.size(); i > 0; --i) {
    if (links_[i - 1]->timed_out()) links_[i - 1]->Close();
  }
}

void InboundLinks::AppendStatus(std::vector<LinkStatus>& status) const {
  for (const auto& link : links_) {
    if (link->identified()) status.push_back(link->Status());
  }
}

// Unidentified connections must not use up the file descriptors. A real peer identifies itself long
// before it is the oldest.
void InboundLinks::LimitUnidentified() {
  const auto unidentified = [](const auto& link) { return !link->identified(); };
  if (std::ranges::count_if(links_, unidentified) < kUnidentifiedMax) return;
  (*std::ranges::find_if(links_, unidentified))->Close();
}

void InboundLinks::OnClosed(InboundLink& link) {
  const auto held = std::find_if(links_.begin(), links_.end(),
                                 [&](const auto& other) { return other.get() == &link; });
  if (held == links_.end()) return;
  if (link.identified()) env_.events.OnInboundClosed(link.node());
  closed_.push_back(std::move(*held));
  links_.erase(held);
}

}  // namespace server
