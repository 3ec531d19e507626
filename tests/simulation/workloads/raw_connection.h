// A client's connection that sends any bytes, and reads as slowly as it is told to.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "tests/simulation/machine/tcp_socket.h"
#include "tests/simulation/workloads/stage.h"

namespace sim {

class RawConnection {
 public:
  static constexpr size_t kUnlimited = SIZE_MAX;

  RawConnection(Stage& stage, Seat seat);
  ~RawConnection() { Reset(); }
  RawConnection(const RawConnection&) = delete;
  RawConnection& operator=(const RawConnection&) = delete;

  void Write(std::string_view bytes);
  void EndInput();  // Half-closes after the bytes that were written.
  void Reset();
  void SetWindow(size_t bytes);  // It reads only so many more.
  std::string TakeOutput() { return std::exchange(output_, {}); }

  // It was reset, has read the end of the output, or has outlived the node's process.
  bool closed() const {
    return closed_ || machine_.incarnation() != incarnation_ || !machine_.running();
  }
  bool input_ended() const { return input_ended_; }
  bool all_sent() const { return unsent_.empty() && socket_->unacknowledged_bytes() == 0; }
  std::string address() const;  // As CLIENT LIST shows it.

 private:
  void Transfer();

  const Machine& machine_;
  const uint64_t incarnation_;
  const std::shared_ptr<TcpSocket> socket_;
  std::string unsent_;
  std::string output_;
  size_t window_ = kUnlimited;
  bool input_ended_ = false;
  bool closed_ = false;
};

}  // namespace sim
