// Replaces the socket of a client that lives on the shard's own thread. It makes no system call.
//
// No command runs within a call of the client, and the client is never called within a command: the
// connection reads, and delivers its output, when it is flushed.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "server/client/client_session.h"
#include "server/platform/io/socket.h"

namespace server {

class LocalStream {
 public:
  explicit LocalStream(Socket::User& client) : client_(&client) {}

  // For the client.
  // Append commands here, and then call Send.
  std::string& buffer() { return input_; }
  void Send() {
    if (session_ != nullptr) session_->Resume();
  }
  // The client is called no more, and its unread commands do not run.
  void Close() {
    client_ = nullptr;
    Send();
  }

  // For the connection.
  void set_session(ClientSession* session) { session_ = session; }
  bool closed() const { return client_ == nullptr; }
  bool is_readable() const { return closed() || !input_.empty(); }
  std::string_view unread() const { return std::string_view(input_).substr(read_); }
  void Consume(size_t size) {
    constexpr size_t kKeptBytesMax = 4 << 10;
    read_ += size;
    if (read_ < input_.size()) return;
    read_ = 0;
    input_.clear();
    if (input_.capacity() > kKeptBytesMax) input_.shrink_to_fit();
  }
  void Deliver(std::string_view output) {
    if (!closed() && !output.empty()) client_->OnReceived(output);
  }
  void End(std::string_view last_output) {
    Deliver(last_output);
    if (!closed()) client_->OnEnded(Socket::End::kEndOfInput);
  }

 private:
  Socket::User* client_;
  ClientSession* session_ = nullptr;  // Null once it is closed.
  std::string input_;
  size_t read_ = 0;
};

}  // namespace server
