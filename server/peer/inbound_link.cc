#include "server/peer/inbound_link.h"

#include <optional>
#include <utility>

#include "server/peer/peer_socket.h"

namespace server {
namespace {

constexpr size_t kFirstFrameBytesMax = 64 << 10;  // Applies until the peer has identified itself.

}  // namespace

InboundLink::InboundLink(const Context& context, Stream stream, std::unique_ptr<TlsSession> session)
    : context_(context),
      host_(PeerHostOf(stream)),
      created_ms_(context.env.state.time.wall_ms),
      socket_(std::make_unique<Socket>(std::move(stream), std::move(session), *this)),
      timeout_(context.clock.now_ms()),
      reader_(kFirstFrameBytesMax) {
  SetPeerOptions(socket_->file_descriptor());
  (void)socket_->Read(context.env.loop.read_buffer());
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
    if (outcome == raft::FrameReader::Outcome::kNeedMore) return;
    if (outcome == raft::FrameReader::Outcome::kCorrupt) {  // Not a peer, or damaged data.
      const bool is_first = bytes_received_ == bytes.size();
      if (is_first && !socket_->encrypted() && LooksLikeTls(bytes)) {
        OnTlsFailed("it speaks TLS, and this node does not");
      }
      return Close();
    }
    ++messages_received_;
    if (!OnFrame(frame)) return Close();
  }
}

bool InboundLink::OnFrame(const Frame& frame) {
  const auto kind = static_cast<PeerFrame>(frame.header.kind);
  if (kind == PeerFrame::kAnnouncement) return OnAnnouncement(frame.payload);
  if (!identified()) return false;
  switch (kind) {
    case PeerFrame::kAnnouncementAgain:
      return ReportAnnouncement();
    case PeerFrame::kHeartbeats:
    case PeerFrame::kHeartbeatReplies:
      return OnHeartbeats(frame, kind == PeerFrame::kHeartbeatReplies);
    case PeerFrame::kPart:
      if (const std::optional<Frame> whole = parts_.Add(frame)) {
        context_.router.OnFrame(announcement_->node, node_, *whole);
        parts_.Release();
      }
      return !parts_.bad();
    default:
      context_.router.OnFrame(announcement_->node, node_, frame);
      return true;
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
  if (!decoded) return false;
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

}  // namespace server
