#include "server/peer/peer_link.h"

#include <arpa/inet.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "server/cluster/peer_frame.h"
#include "server/io/system_random.h"

namespace server {
namespace {

constexpr size_t kBufferBytesMax = 64 << 20;
constexpr size_t kAnswerBytesMax = 1 << 20;  // A peer that we dialled only ever announces itself.
constexpr uint64_t kBackoffFirstMs = 20;
constexpr uint64_t kBackoffMaxMs = 500;
constexpr uint64_t kNotNeededMs = 1000;
constexpr uint64_t kUnknownMs = 1000;  // A name without an address costs servers several questions.
constexpr uint64_t kDialPatienceMs = 2000;
// TCP repeats its first packet after a second only. A new dial is faster, but for a peer that is
// far away, for which one dial in four waits.
constexpr uint64_t kConnectMs = 250;
constexpr uint64_t kPatientDial = 4;
constexpr uint64_t kDialStepMaxMs = 60;  // A little more than between two ticks.

int FileOf(const Socket& socket) {
  int file = -1;
  (void)uv_fileno(reinterpret_cast<const uv_handle_t*>(socket.stream()), &file);
  return file;
}

}  // namespace

std::string HostText(const sockaddr* address) {
  char text[INET6_ADDRSTRLEN] = "";
  if (address->sa_family == AF_INET) {
    inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in*>(address)->sin_addr, text, sizeof text);
  } else {
    inet_ntop(AF_INET6, &reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr, text,
              sizeof text);
  }
  return text;
}

bool ReadAddress(const std::string& text, uint16_t port, sockaddr_storage& address) {
  return uv_ip4_addr(text.c_str(), port, reinterpret_cast<sockaddr_in*>(&address)) == 0 ||
         uv_ip6_addr(text.c_str(), port, reinterpret_cast<sockaddr_in6*>(&address)) == 0;
}

bool IsAddress(const std::string& text) {
  sockaddr_storage address{};
  return ReadAddress(text, 0, address);
}

// What libuv's callbacks of one dial need.
struct PeerLink::Dial {
  uv_connect_t connect{};
  std::shared_ptr<PeerLink*> self;
  uint64_t generation = 0;

  PeerLink* link() const {
    PeerLink* found = *self;
    return found != nullptr && found->generation_ == generation ? found : nullptr;
  }
};

PeerLink::PeerLink(uv_loop_t* loop, discovery::Resolver& resolver, discovery::Endpoint endpoint,
                   Events events, DialSession dial_session)
    : loop_(loop),
      resolver_(resolver),
      endpoint_(std::move(endpoint)),
      events_(std::move(events)),
      dial_session_(std::move(dial_session)),
      self_(std::make_shared<PeerLink*>(this)),
      backoff_({.first_ms = kBackoffFirstMs, .max_ms = kBackoffMaxMs, .seed = RandomBits()}) {}

PeerLink::~PeerLink() { *self_ = nullptr; }

void PeerLink::Tick(uint64_t monotonic_ms) {
  // A pause of this process is not the peer's: the answer may wait to be read.
  dial_age_ms_ += std::min(monotonic_ms - now_ms_, kDialStepMaxMs);
  now_ms_ = monotonic_ms;
  if (socket_ == nullptr && !dialling_ && monotonic_ms >= redial_at_ms_) Resolve();
  // A lookup needs no timeout here: the resolver has its own.
  const bool connects = dialled_ != nullptr || socket_ != nullptr;
  const bool is_quick = dialled_ != nullptr && dials_ % kPatientDial != kPatientDial - 1;
  const uint64_t patience_ms = is_quick ? kConnectMs : kDialPatienceMs;
  const bool stuck = !up() && connects && dial_age_ms_ > patience_ms;
  if (stuck) Break(/*refused=*/false);
}

// Every dial resolves: an address is never stored as truth.
void PeerLink::Resolve() {
  dialling_ = true;
  ++generation_;
  sockaddr_storage address{};
  if (ReadAddress(endpoint_.host, endpoint_.port, address)) {
    return Connect(reinterpret_cast<sockaddr*>(&address));
  }
  resolver_.AskAddresses(endpoint_.host, [self = self_, generation = generation_](
                                             const discovery::AddressAnswer& answer) {
    PeerLink* link = *self;
    if (link != nullptr && link->generation_ == generation) link->OnResolved(answer);
  });
}

void PeerLink::OnResolved(const discovery::AddressAnswer& answer) {
  const std::vector<std::string>& found = answer.records;
  sockaddr_storage address{};
  if (found.empty() || !ReadAddress(found[dials_ % found.size()], endpoint_.port, address)) {
    pause_ms_ = kUnknownMs;
    return Break(/*refused=*/false);
  }
  Connect(reinterpret_cast<sockaddr*>(&address));
}

void PeerLink::Connect(const sockaddr* address) {
  host_ = HostText(address);
  dial_age_ms_ = 0;
  auto tcp = MakeHandle<uv_tcp_t>([this](uv_tcp_t* raw) { return uv_tcp_init(loop_, raw); }, this);
  uv_tcp_nodelay(tcp.get(), 1);
  sockaddr_storage source{};
  if (ReadAddress(source_, /*port=*/0, source) && source.ss_family == address->sa_family) {
    (void)uv_tcp_bind(tcp.get(), reinterpret_cast<sockaddr*>(&source), 0);  // As Redis: or without.
  }
  auto dial = std::make_unique<Dial>();
  dial->self = self_;
  dial->generation = generation_;
  dial->connect.data = dial.get();
  const int result =
      uv_tcp_connect(&dial->connect, tcp.get(), address, [](uv_connect_t* connect, int status) {
        const std::unique_ptr<Dial> own(static_cast<Dial*>(connect->data));
        if (PeerLink* link = own->link()) link->OnConnected(status);
      });
  dialled_.reset(reinterpret_cast<uv_stream_t*>(tcp.release()));
  if (result != 0) return Break(result == UV_ECONNREFUSED);
  dial.release();
}

void PeerLink::OnConnected(int status) {
  dialling_ = false;
  if (status != 0) return Break(status == UV_ECONNREFUSED);
  int fd = -1;
  if (uv_fileno(reinterpret_cast<uv_handle_t*>(dialled_.get()), &fd) == 0) {
    SetPeerOptions(fd);
  }
  ack_watch_ = {};
  silent_ms_ = 0;
  reader_ = std::make_unique<raft::FrameReader>(kAnswerBytesMax);
  queue_.Clear();
  queue_.urgent() = greeting_;
  said_ = greeting_number_;
  socket_ = std::make_unique<Socket>(std::move(dialled_), dial_session_ ? dial_session_() : nullptr,
                                     *this);
  if (!socket_->Read(BufferOf({read_buffer_.data(), kReadBytes}))) {
    return Break(/*refused=*/false);
  }
  Flush();
}

void PeerLink::OnEnded(int) { Break(/*refused=*/false); }

void PeerLink::OnTlsFailed(const std::string& why) {
  if (events_.on_tls_failed) events_.on_tls_failed(*this, why);
}

void PeerLink::OnReceived(std::string_view bytes) {
  reader_->Feed(bytes);
  raft::FrameReader::Frame frame;
  while (true) {
    const auto outcome = reader_->Next(frame);
    if (outcome == raft::FrameReader::Outcome::kNeedMore) return;
    if (outcome == raft::FrameReader::Outcome::kCorrupt) return Break(/*refused=*/false);
    if (up() || frame.header.kind != static_cast<uint8_t>(PeerFrame::kAnnouncement)) continue;
    const std::optional<Announcement> announcement = DecodeAnnouncement(frame.payload);
    const Verdict verdict = announcement ? events_.on_up(*this, *announcement) : Verdict::kRefuse;
    if (verdict != Verdict::kAccept) {
      if (verdict == Verdict::kNotNeeded) {
        pause_ms_ = kNotNeededMs;
      } else {
        backoff_.SetLongest();
      }
      return Break(/*refused=*/false);
    }
    node_ = last_node_ = *NodeIdOf(announcement->node);
    features_ = announcement->features;
    backoff_.Reset();
  }
}

void PeerLink::WatchSilence(uint64_t now_ms) {
  const int file = up() ? FileOf(*socket_) : -1;
  silent_ms_ = file >= 0 ? ack_watch_.SilentMs(file, now_ms) : 0;
}

bool PeerLink::IsDrained() const {
  const int file = up() ? FileOf(*socket_) : -1;
  return queued_bytes() == 0 && (file < 0 || UnacknowledgedBytes(file) == 0);
}

SendQueue* PeerLink::Queue() {
  if (!up() || queued_bytes() > kBufferBytesMax) return nullptr;
  return &queue_;
}

void PeerLink::Flush() {
  if (socket_ == nullptr) return;
  while (sending_bytes_ == 0 && queue_.Take(writing_)) {
    const int sent = socket_->TryWrite(writing_);
    if (sent < 0 && sent != UV_EAGAIN) return Break(/*refused=*/false);
    bytes_sent += writing_.size();
    if (sent != static_cast<int>(writing_.size())) {
      SendLater(std::string_view(writing_).substr(sent > 0 ? static_cast<size_t>(sent) : 0));
    }
  }
}

// The socket is full: it takes the rest of what was begun, and the queue waits until then.
void PeerLink::SendLater(std::string_view bytes) {
  sending_bytes_ = bytes.size();
  const bool begun = socket_->Write(std::string(bytes), 0, [this](int status) {
    sending_bytes_ = 0;
    if (status != 0) return Break(/*refused=*/false);
    Flush();
  });
  if (!begun) Break(/*refused=*/false);
}

void PeerLink::TryFlush() {
  std::string& urgent = queue_.urgent();
  if (socket_ == nullptr || urgent.empty() || sending_bytes_ != 0) return;
  const int sent = socket_->TryWrite(urgent);
  if (sent <= 0) return;
  bytes_sent += static_cast<uint64_t>(sent);
  urgent.erase(0, static_cast<size_t>(sent));
}

void PeerLink::Break(bool refused) {
  const bool was_up = up();
  if (!was_up) ++dials_;
  tried_ = true;
  if (was_up) events_.on_down(*this);
  if (refused) events_.on_refused(*this);
  ++generation_;
  dialled_.reset();
  socket_.reset();
  reader_.reset();
  node_ = raft::kNobody;
  dialling_ = false;
  queue_.Clear();
  heartbeats = {};
  heartbeat_replies = {};
  carries_ordered = false;
  sending_bytes_ = 0;
  // At once after a break: whether the peer's port is closed tells a dead process from a slow
  // network.
  const uint64_t pause_ms = std::exchange(pause_ms_, 0);
  redial_at_ms_ = now_ms_ + (was_up ? 0 : pause_ms != 0 ? pause_ms : backoff_.Next());
  events_.on_failed(*this);
}

}  // namespace server
