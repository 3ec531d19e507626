#include "server/cluster/peer/peer_link.h"

#include <cassert>
#include <functional>
#include <optional>

#include "base/little_endian.h"
#include "base/system_random.h"
#include "server/cluster/membership/registry.h"

namespace server {
namespace {

using Retry = DialSchedule::Retry;

constexpr size_t kAnswerBytesMax = 1 << 20;  // A dialled peer sends little but its announcement.

}  // namespace

PeerLink::PeerLink(const Context& context, discovery::Endpoint endpoint, std::string source)
    : context_(context),
      endpoint_(std::move(endpoint)),
      source_(std::move(source)),
      dialler_(context.loop, context.resolver),
      schedule_(base::RandomBits()) {}

void PeerLink::Tick(uint64_t monotonic_ms) {
  schedule_.Tick(monotonic_ms);
  if (up()) return;
  if (socket_ || dialler_.connecting()) {
    if (schedule_.TimedOut(/*connected=*/socket_ != nullptr)) Close();
    return;
  }
  schedule_.RestartTimeout();  // A lookup does not count, because the resolver has its own timeout.
  if (dialler_.busy() || !schedule_.due()) return;
  // Each dial resolves the name again, because pods often return with a new address.
  dialler_.Dial({.host = endpoint_.host,
                 .port = endpoint_.port,
                 .source = source_,
                 .attempt = schedule_.failed_dials()},
                std::bind_front(&PeerLink::OnDialled, this));
}

void PeerLink::OnDialled(Dialler::Outcome outcome, Stream stream) {
  assert(!socket_);  // A link has one connection at a time.
  if (outcome == Dialler::Outcome::kUnknownHost) return Break(Retry::kRarely);
  if (!stream) return Break(Retry::kBackoff, outcome == Dialler::Outcome::kRefused);
  SetPeerOptions(FileDescriptorOf(stream));
  reader_ = std::make_unique<raft::FrameReader>(kAnswerBytesMax);
  handshake_ = {};
  handshake_.greeting = context_.identity.NewGreeting();
  raft::AppendFrame({.kind = static_cast<uint8_t>(PeerFrame::kAnnouncement)}, handshake_.greeting,
                    queue_.urgent());
  announced_version_ = 0;  // The greeting may have left something out.
  socket_ = std::make_unique<Socket>(std::move(stream), context_.owner.MakeTlsSession(), *this);
  if (!socket_->Read(context_.loop.read_buffer())) return Close();
  Flush();
}

void PeerLink::OnReceived(std::string_view bytes) {
  reader_->Feed(bytes);
  raft::FrameReader::Frame frame;
  while (reader_ != nullptr) {
    const auto outcome = reader_->Next(frame);
    if (outcome == raft::FrameReader::Outcome::kNeedMore) return;
    if (outcome == raft::FrameReader::Outcome::kCorrupt) return Close();
    const auto kind = static_cast<PeerFrame>(frame.header.kind);
    if (!up()) {
      OnHandshake(kind, frame.payload);
    } else if (kind == PeerFrame::kKillScript) {
      context_.owner.OnKillScript(base::Reader(frame.payload).Take<uint64_t>());
    }
  }
}

void PeerLink::OnHandshake(PeerFrame kind, std::string_view payload) {
  assert(!up());  // A peer cannot change its identity on a link.
  std::optional<LinkProof>& proof = handshake_.proof;
  switch (kind) {
    case PeerFrame::kChallenge:
      if (proof) return Close();
      proof.emplace(handshake_.greeting, payload);
      handshake_.secrets = context_.identity.secrets();
      raft::AppendFrame({.kind = static_cast<uint8_t>(PeerFrame::kProof)},
                        proof->Make(LinkProof::Side::kDialler, handshake_.secrets),
                        queue_.urgent());
      return Flush();
    case PeerFrame::kProof:
      handshake_.proven = proof && proof->Verify(LinkProof::Side::kListener, handshake_.secrets,
                                                 payload) != nullptr;
      return;
    case PeerFrame::kRefusal:
      context_.owner.OnUnproven(*this,
                                payload == "1" ? Unproven::kThisNodeToMember : Unproven::kThisNode);
      return Close();
    case PeerFrame::kAnnouncement:
      return OnAnnouncement(payload);
    default:
      return;  // The frame is from a newer version.
  }
}

void PeerLink::OnAnnouncement(std::string_view text) {
  const std::optional<Announcement> peer = DecodeAnnouncement(text);
  if (!peer) return Break(Retry::kLongestBackoff);
  if (!handshake_.proven && !context_.identity.AdmitsUnproven(*peer, /*dialled=*/true)) {
    context_.owner.OnUnproven(*this, Unproven::kPeer);
    return Break(Retry::kLongestBackoff);
  }
  const Verdict verdict = context_.owner.OnLinkUp(*this, *peer);
  if (verdict == Verdict::kNotNeeded) return Break(Retry::kRarely);
  if (verdict == Verdict::kRefuse) return Break(Retry::kLongestBackoff);
  node_ = last_node_ = *NodeIdOf(peer->node);
  schedule_.OnUp();
  context_.flush_needed = true;
}

void PeerLink::WatchAcks(uint64_t now_ms, uint64_t slow_ms) {
  if (!up()) return;
  ack_watch_.Update(socket_->file_descriptor(), now_ms, slow_ms);
  if (ack_watch_.stuck()) Close();
}

bool PeerLink::IsDrained() const {
  return queued_bytes() == 0 && (!up() || UnacknowledgedBytes(socket_->file_descriptor()) == 0);
}

void PeerLink::QueueAnnouncement() {
  const uint64_t version = context_.identity.announcement_version();
  const bool unchanged = std::exchange(announced_version_, version) == version;
  std::string& out = Queue().urgent();
  if (unchanged) {
    raft::AppendFrame({.kind = static_cast<uint8_t>(PeerFrame::kAnnouncementAgain)}, "", out);
  } else {
    out += context_.identity.announcement_frame();
  }
}

void PeerLink::QueueBusy(bool busy, std::string_view scripts) {
  std::string payload(1, busy ? 1 : 0);
  payload += scripts;
  raft::AppendFrame(context_.identity.HeaderFor(PeerFrame::kBusy), payload, Queue().urgent());
}

void PeerLink::QueueHeartbeats(bool even_none) {
  if (!writable()) return;
  const auto append = [this](PeerFrame kind, Heartbeats& heartbeats) {
    std::string& out = queue_.urgent();
    const size_t begin = raft::BeginFrame(context_.identity.HeaderFor(kind), out);
    heartbeats.writer.Write(heartbeats.rows, out);
    raft::EndFrame(begin, out);
    ++messages_sent;
  };
  if (even_none || !heartbeats_.rows.empty()) append(PeerFrame::kHeartbeats, heartbeats_);
  if (!heartbeat_replies_.rows.empty()) append(PeerFrame::kHeartbeatReplies, heartbeat_replies_);
}

void PeerLink::Flush() {
  while (socket_ && sending_bytes_ == 0 && queue_.bytes() != 0) {
    QueueClock();
    if (!queue_.Take(writing_)) break;
    const std::optional<size_t> sent = socket_->TryWrite(writing_);
    if (!sent) return Close();
    bytes_sent_ += writing_.size();
    if (*sent < writing_.size()) SendLater(writing_.Copy(*sent));
  }
  writing_.Clear();  // It may share entries.
}

// The frame goes first, so that the peer's clock is ahead of whatever has caused the others.
void PeerLink::QueueClock() {
  if (context_.clock == nullptr || context_.clock->last() == sent_stamp_ || !up()) return;
  sent_stamp_ = context_.clock->last();
  std::string payload;
  base::PutInteger(sent_stamp_, payload);
  std::string frame;
  raft::AppendFrame(context_.identity.HeaderFor(PeerFrame::kClock), payload, frame);
  queue_.urgent().insert(0, frame);
}

// The socket is full. The queue waits until these bytes have been written.
void PeerLink::SendLater(std::string bytes) {
  assert(sending_bytes_ == 0);  // One write is pending at most.
  sending_bytes_ = bytes.size();
  const bool begun = socket_->Write(std::move(bytes), 0, [this](bool ok) {
    sending_bytes_ = 0;
    context_.flush_needed = true;
    ok ? Flush() : Close();
  });
  if (!begun) Close();
}

void PeerLink::Break(Retry retry, bool port_closed) {
  // An established link redials at once, because a closed port distinguishes a dead process from a
  // slow network.
  schedule_.OnFailed(up() ? Retry::kAtOnce : retry);
  if (up()) context_.owner.OnLinkDown(*this);
  dialler_.Cancel();
  socket_.reset();
  reader_.reset();
  node_ = raft::kNobody;
  ack_watch_ = {};
  queue_.Clear();
  sent_stamp_ = 0;
  heartbeats_ = {};
  heartbeat_replies_ = {};
  carries_ordered = false;
  sending_bytes_ = 0;
  context_.owner.OnLinkFailed(*this, port_closed);
}

}  // namespace server
