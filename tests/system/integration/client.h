// Two clients for tests: one shows replies as text, and the other sends raw bytes.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tests/harness/client/connection.h"

namespace integration {

// For replies that must come. Only a failing test waits so long, even on an overloaded machine.
inline constexpr std::chrono::seconds kPatientLimit(60);

// Shows replies as text, so that a test reads as a dialogue: OK, a bulk string as it is, 7, (nil),
// "-ERR why" for an error, [a, b] for an array. A lost connection is "(closed)".
class Client {
 public:
  // A reply that takes longer than `limit` closes the connection.
  explicit Client(uint16_t port, std::chrono::seconds limit = kPatientLimit);
  explicit Client(const std::string& unix_socket_path);

  bool connected() const { return connection_.connected(); }
  std::string Call(const harness::Command& command);
  harness::Reply CallForReply(const harness::Command& command) { return connection_.Call(command); }

  // For pipelines: sends nothing before the first Receive.
  void Append(const harness::Command& command) { connection_.Append(command); }
  std::string Receive();

 private:
  harness::Connection connection_;
};

class RawClient {
 public:
  explicit RawClient(uint16_t port);
  ~RawClient();
  RawClient(const RawClient&) = delete;
  RawClient& operator=(const RawClient&) = delete;

  // Sends without blocking, and returns the number of bytes that the kernel accepted.
  size_t SendSome(std::string_view bytes);
  // False when the server closed the connection meanwhile.
  bool Send(std::string_view bytes);
  // Reads until `bytes` have arrived, the server closes the connection, or the limit expires.
  std::string Read(size_t bytes, std::chrono::milliseconds limit = kPatientLimit);
  // Reads up to and including `end`. Returns less if the server closes or stays silent.
  std::string ReadUntil(std::string_view end);
  // Reads one reply that is a single line or a bulk string.
  std::string ReadReply();
  // Everything until the server closes; `closed()` tells whether it did.
  std::string ReadToEnd(std::chrono::milliseconds limit = kPatientLimit);
  bool closed() const { return closed_; }
  void FinishSending();

 private:
  int socket_ = -1;
  bool closed_ = false;
};

}  // namespace integration
