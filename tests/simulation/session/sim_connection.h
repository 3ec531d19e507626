// A socket in memory. It drives a ClientSession as server/shard/connection.cc does, and outlives
// it.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "server/client/client_session.h"

namespace sim {

class SimConnection {
 public:
  static constexpr size_t kUnlimited = SIZE_MAX / 2;

  // For the client. The session reads at once, unless it wants no input.
  void Write(std::string_view bytes);
  void EndInput();  // A half-close.
  void Reset();
  void SetWindow(size_t bytes);  // The socket takes this much more output, and is then full.
  std::string TakeOutput() { return std::exchange(output_, {}); }
  bool closed() const { return reason_.has_value(); }
  const server::CloseReason& reason() const { return *reason_; }
  bool input_ended() const { return input_ended_; }
  size_t unread_bytes() const { return input_.size(); }
  server::ClientSession& session() { return *session_; }  // Requires an open connection.

  std::function<void()> on_output;  // Also called when the session closes.

  // For the shard.
  void Attach(std::unique_ptr<server::ClientSession> session) { session_ = std::move(session); }
  void Detach() { session_.reset(); }
  void OnProcessEnded();  // The kernel closes the socket.
  void Flush();
  void OnSecond();

 private:
  void Read();
  void Send();
  size_t TryWrite(std::string_view bytes);

  std::unique_ptr<server::ClientSession> session_;
  std::optional<server::CloseReason> reason_;
  std::string input_;
  std::string output_;
  std::string rest_;  // Output that waits for the window.
  size_t window_ = kUnlimited;
  bool input_ended_ = false;
};

}  // namespace sim
