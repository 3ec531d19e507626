// A non-blocking TCP socket of the simulated network, with Linux's behaviour as programs see it:
// ordered bytes that arrive in pieces, bounded buffers, retransmission with backoff, and resets.
#pragma once

#include <sys/types.h>

#include <list>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "tests/simulation/machine/descriptor.h"
#include "tests/simulation/machine/network.h"

namespace sim {

class TcpSocket final : public Descriptor, public std::enable_shared_from_this<TcpSocket> {
 public:
  TcpSocket(Network& network, Address local) : network_(network), local_(local) {}

  void Bind(uint16_t port) { local_.port = port; }
  void Listen() { state_ = State::kListening; }  // Sockets may share a port.
  void RefuseNewConnections() { refuses_new_ = true; }
  std::shared_ptr<TcpSocket> Accept();  // Null if none waits.
  void Connect(Address remote);
  void PairWith(TcpSocket& other);

  // These return a size, or a negated errno value.
  ssize_t Send(std::string_view bytes);
  ssize_t Receive(std::span<char> buffer, bool peek = false);

  void ShutDown();        // Ends the output.
  void Close() override;  // Resets the connection if input is unread.
  void Reset();           // Closes with a reset, which follows the bytes that were sent.
  void Break();           // Both ends get an error, and the bytes in flight are lost.
  void Vanish();          // The machine has lost its power.

  const Address& local() const { return local_; }
  const Address& remote() const { return remote_; }
  bool connected() const { return state_ == State::kConnected; }
  bool accepts() const { return state_ == State::kListening && !refuses_new_; }
  bool readable() const { return !input_.empty() || input_ended_ || error_ || !backlog_.empty(); }
  int error() const { return error_; }
  uint64_t acknowledged_bytes() const { return acknowledged_; }
  uint64_t unacknowledged_bytes() const { return sent_ - acknowledged_; }
  bool awaits_window() const { return awaits_window_; }  // The receiver's buffer is full.
  bool retransmitting() const { return retransmissions_ > 0 && state_ != State::kClosed; }

 private:
  enum class State { kNew, kListening, kConnecting, kConnected, kClosed, kVanished };
  enum class Kind { kSyn, kSynAck, kData, kFin, kReset };
  struct Segment {
    Kind kind;
    Time arrival;
    std::string bytes;
  };

  void Queue(Kind kind, std::string_view bytes = {});
  void TransmitAt(Time at);
  void Transmit();
  void Retransmit();
  bool Knock();
  void OnSegment(const Segment& segment);
  void OpenWindow();
  void Fail(int error);

  Network& network_;
  Address local_;
  Address remote_;
  State state_ = State::kNew;
  int error_ = 0;
  std::weak_ptr<TcpSocket> peer_;

  std::list<std::shared_ptr<TcpSocket>> backlog_;
  bool refuses_new_ = false;

  std::string input_;
  bool input_ended_ = false;
  std::shared_ptr<TcpSocket> blocked_peer_;  // It awaits room in `input_`.

  std::list<Segment> output_;
  uint64_t sent_ = 0;
  uint64_t delivered_ = 0;
  uint64_t acknowledged_ = 0;
  int retransmissions_ = 0;
  bool output_ended_ = false;
  bool transmitting_ = false;  // An event is scheduled, which keeps a closed socket alive.
  bool awaits_window_ = false;
  bool wants_room_ = false;
};

}  // namespace sim
