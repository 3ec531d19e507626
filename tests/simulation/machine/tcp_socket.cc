#include "tests/simulation/machine/tcp_socket.h"

#include <algorithm>
#include <cerrno>

#include "tests/simulation/uncounted.h"

namespace sim {

std::shared_ptr<TcpSocket> TcpSocket::Accept() {
  if (backlog_.empty()) return nullptr;
  std::shared_ptr<TcpSocket> socket = std::move(backlog_.front());
  backlog_.pop_front();
  return socket;
}

void TcpSocket::Connect(Address remote) {
  remote_ = remote;
  state_ = State::kConnecting;
  Queue(Kind::kSyn);
}

void TcpSocket::PairWith(TcpSocket& other) {
  remote_ = other.local_;
  peer_ = other.weak_from_this();
  state_ = State::kConnected;
}

ssize_t TcpSocket::Send(std::string_view bytes) {
  if (error_ != 0 || output_ended_) return -EPIPE;
  const uint64_t capacity = connected() ? network_.quality_.buffer_bytes : 0;
  const uint64_t room = capacity - std::min(capacity, unacknowledged_bytes());
  wants_room_ = room < bytes.size();
  if (room == 0) return -EAGAIN;
  bytes = bytes.substr(0, room);
  sent_ += bytes.size();
  const bool has_client = local_.seat() == kClientSeat || remote_.seat() == kClientSeat;
  (has_client ? network_.client_bytes_ : network_.peer_bytes_) += bytes.size();
  Random& random = network_.random_;
  for (std::string_view rest = bytes; !rest.empty();) {
    const size_t size =
        random.Percent(has_client ? 20 : 3) ? random.Between(1, rest.size()) : rest.size();
    Queue(Kind::kData, rest.substr(0, size));
    rest.remove_prefix(size);
  }
  return std::ssize(bytes);
}

ssize_t TcpSocket::Receive(std::span<char> buffer, bool peek) {
  if (input_.empty()) return input_ended_ ? 0 : error_ != 0 ? -error_ : -EAGAIN;
  const size_t size = input_.copy(buffer.data(), buffer.size());
  if (!peek) {
    input_.erase(0, size);
    OpenWindow();
  }
  return static_cast<ssize_t>(size);
}

void TcpSocket::ShutDown() {
  if (!std::exchange(output_ended_, true) && connected() && error_ == 0) Queue(Kind::kFin);
}

void TcpSocket::Close() {
  if (!input_.empty() || !connected()) return Reset();
  ShutDown();
  state_ = State::kClosed;
}

void TcpSocket::Reset() {
  if (state_ == State::kVanished) return;
  while (const auto waiting = Accept()) waiting->Reset();
  if (state_ == State::kConnecting) output_.clear();
  if (!peer_.expired() && error_ == 0) Queue(Kind::kReset);
  error_ = ECONNRESET;
  state_ = State::kClosed;
  input_.clear();
  OpenWindow();
}

void TcpSocket::Break() {
  Fail(ECONNRESET);
  if (const auto peer = peer_.lock()) peer->Fail(ECONNRESET);
}

void TcpSocket::Vanish() {
  // Delivers what was sent to a client. ChainClients take a missing reply as proof that no error
  // was sent.
  if (const auto peer = peer_.lock(); peer && remote_.seat() == kClientSeat && !output_.empty()) {
    network_.queue_.At(network_.queue_.now(), [peer, segments = output_] {
      for (const Segment& segment : segments) peer->OnSegment(segment);
    });
  }
  state_ = State::kVanished;
  input_.clear();
  output_.clear();
  backlog_.clear();
  OpenWindow();
}

void TcpSocket::Queue(Kind kind, std::string_view bytes) {
  const Uncounted uncounted;
  output_.push_back({kind, network_.ArrivalOf(local_, remote_), std::string(bytes)});
  if (!awaits_window_) TransmitAt(output_.front().arrival);
}

void TcpSocket::TransmitAt(Time at) {
  if (std::exchange(transmitting_, true)) return;
  network_.queue_.At(at, [self = shared_from_this()] { self->Transmit(); });
}

// An acknowledgement takes no time, but needs the way back.
void TcpSocket::Transmit() {
  transmitting_ = awaits_window_ = false;
  if (state_ == State::kVanished || (output_.empty() && unacknowledged_bytes() == 0)) return;
  if (!network_.Passes(local_, remote_)) return Retransmit();
  const bool answers = network_.Passes(remote_, local_);
  if (state_ == State::kConnecting) {
    if (!answers || !Knock()) Retransmit();
    return;
  }
  const std::shared_ptr<TcpSocket> peer = peer_.lock();
  if (!peer || peer->state_ == State::kVanished || peer->error_ == ETIMEDOUT)
    return answers ? Fail(ECONNRESET) : Retransmit();
  while (!output_.empty() && output_.front().arrival <= network_.queue_.now()) {
    awaits_window_ = peer->input_.size() >= network_.quality_.buffer_bytes;
    if (awaits_window_) {
      peer->blocked_peer_ = shared_from_this();
      break;
    }
    const Segment segment = std::move(output_.front());
    output_.pop_front();
    delivered_ += segment.bytes.size();
    peer->OnSegment(segment);
  }
  if (!answers) return Retransmit();
  retransmissions_ = 0;
  acknowledged_ = delivered_;
  if (!output_.empty() && !awaits_window_) TransmitAt(output_.front().arrival);
  if (std::exchange(wants_room_, false)) Notify();
}

// With the limits that the server sets for its links. It gives up after a minute.
void TcpSocket::Retransmit() {
  if (++retransmissions_ > 64) return Fail(ETIMEDOUT);
  const bool is_slow = state_ == State::kConnecting || retransmissions_ > 5;
  TransmitAt(network_.queue_.now() + (is_slow ? kSecond : 25 * kMillisecond << retransmissions_));
}

// Delivers the SYN. Returns false if it is ignored.
bool TcpSocket::Knock() {
  auto listeners = network_.SocketsOf(remote_.seat());
  std::erase_if(listeners, [this](const auto& each) {
    return each->state_ != State::kListening || each->local_.port != remote_.port;
  });
  if (std::ranges::none_of(listeners, &TcpSocket::accepts)) {
    Fail(ECONNREFUSED);
    return true;
  }
  TcpSocket& listener = *listeners[network_.random_.Below(listeners.size())];
  if (listener.refuses_new_) return false;  // Linux chooses among all sockets of the port.
  output_.clear();
  retransmissions_ = 0;
  const std::shared_ptr<TcpSocket> accepted = network_.NewSocket(remote_.seat());
  accepted->Bind(remote_.port);
  accepted->PairWith(*this);
  accepted->Queue(Kind::kSynAck);
  peer_ = accepted;
  listener.backlog_.push_back(accepted);
  listener.Notify();
  return true;
}

void TcpSocket::OnSegment(const Segment& segment) {
  network_.journal_.Mix(static_cast<uint64_t>(network_.queue_.now()));
  network_.journal_.Mix(segment.bytes);
  if (error_ != 0) return;
  if (segment.kind == Kind::kReset) return Fail(ECONNRESET);
  if (state_ == State::kClosed) return segment.kind == Kind::kData ? Reset() : void();
  state_ = State::kConnected;
  input_ += segment.bytes;
  input_ended_ = input_ended_ || segment.kind == Kind::kFin;
  Notify();
}

void TcpSocket::OpenWindow() {
  if (const auto peer = std::exchange(blocked_peer_, nullptr))
    peer->TransmitAt(network_.ArrivalOf(local_, remote_));
}

void TcpSocket::Fail(int error) {
  error_ = error;
  output_.clear();
  sent_ = delivered_ = acknowledged_;
  retransmissions_ = 0;
  Notify();
}

}  // namespace sim
