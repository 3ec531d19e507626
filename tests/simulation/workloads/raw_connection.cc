#include "tests/simulation/workloads/raw_connection.h"

#include <algorithm>
#include <array>
#include <cerrno>

namespace sim {

RawConnection::RawConnection(Stage& stage, Seat seat)
    : machine_(stage.machine(seat)),
      incarnation_(machine_.incarnation()),
      socket_(stage.network.NewSocket(kClientSeat)) {
  socket_->on_ready = [this] { Transfer(); };
  socket_->Connect(stage.AddressOf(seat));
}

void RawConnection::Write(std::string_view bytes) {
  if (!input_ended_) unsent_ += bytes;
  Transfer();
}

void RawConnection::EndInput() {
  input_ended_ = true;
  Transfer();
}

void RawConnection::Reset() {
  closed_ = true;
  socket_->on_ready = nullptr;
  socket_->Reset();
}

void RawConnection::SetWindow(size_t bytes) {
  window_ = bytes;
  Transfer();
}

std::string RawConnection::address() const {
  return socket_->local().host() + ":" + std::to_string(socket_->local().port);
}

void RawConnection::Transfer() {
  if (socket_->connected() && !unsent_.empty())
    unsent_.erase(0, static_cast<size_t>(std::max<ssize_t>(socket_->Send(unsent_), 0)));
  if (socket_->connected() && unsent_.empty() && input_ended_) socket_->ShutDown();
  std::array<char, 16 << 10> buffer;
  while (!closed_ && window_ > 0) {
    const ssize_t result = socket_->Receive({buffer.data(), std::min(window_, buffer.size())});
    if (result == -EAGAIN) return;
    closed_ = result <= 0;
    if (closed_) return;
    output_.append(buffer.data(), static_cast<size_t>(result));
    window_ -= static_cast<size_t>(result);
  }
}

}  // namespace sim
