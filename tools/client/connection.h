// A blocking connection to a server that speaks the Redis protocol. It never repeats a command and
// never reconnects. After kLost or kTimeout every call fails, unless its comment says otherwise.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tools/client/reply.h"
#include "tools/client/tls_socket.h"
#include "tools/client/url.h"

namespace client {

using Words = std::vector<std::string>;

void AppendCommand(std::string& wire, const Words& words);

struct ConnectOptions {
  int64_t connect_timeout_ms = 5000;  // For connecting, the TLS handshake and the login.
  int64_t timeout_ms = 30000;         // The longest silence afterwards.
  int protocol = 2;                   // 3 sends HELLO.
};

class Connection {
 public:
  // Connects and logs in. A refused login is kRefused.
  static Result<Connection> Open(const Url& url, const ConnectOptions& options = {});
  // The same for another node, with the URL's login and TLS options.
  static Result<Connection> Open(const Url& url, const Address& address,
                                 const ConnectOptions& options = {});

  // An error reply is kRefused, and leaves the connection usable.
  Result<Reply> Call(const Words& words);
  // Returns one reply for each command, including error replies.
  Result<std::vector<Reply>> Pipeline(std::span<const Words> commands);

  Status Send(const Words& words);
  Status SendBytes(std::string_view wire);
  Result<Reply> Read();  // Returns an error reply as a reply.

  // Returns a line without its end. A master sends empty lines while it prepares a snapshot.
  Result<std::string> ReadLine();
  // Returns from 1 to `size_max` bytes, which stay valid until the next read. After kTimeout the
  // connection remains usable.
  Result<std::string_view> ReadSome(size_t size_max = SIZE_MAX);
  // Returns false if no input arrives in this time.
  Result<bool> WaitForInput(int64_t timeout_ms);

  const Address& address() const { return address_; }
  void set_timeout_ms(int64_t timeout_ms) { timeout_ms_ = timeout_ms; }

 private:
  Connection(Address address, std::unique_ptr<Socket> socket, int64_t timeout_ms);

  Status LogIn(const Url& url, int protocol);
  Status Fill(int64_t timeout_ms);
  Result<Reply> ReadNested(int depth);
  Result<Reply> ReadBulk(char kind, size_t size);
  Result<Reply> ReadElements(char kind, size_t count, int depth);
  std::unexpected<Error> Break(const Error& error);
  std::unexpected<Error> BreakAt(std::string_view bytes);

  Address address_;
  std::unique_ptr<Socket> socket_;
  int64_t timeout_ms_;
  std::vector<char> buffer_;
  std::string_view unread_;  // In buffer_.
  std::optional<Error> broken_;
};

}  // namespace client
