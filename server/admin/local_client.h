// An in-process client that speaks RESP to the home shard over a socket pair. Its commands pass the
// same checks, limits and waits as any other client's. It runs one command at a time.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/http/reply_reader.h"
#include "server/io/socket.h"

namespace server {

class Shard;

class LocalClient final : public Socket::User {
 public:
  // Gets nullopt if the connection was lost. The outcome of the command is then unknown.
  using Done = std::function<void(std::optional<http::Reply>)>;

  // Returns null at the limit of clients or open files. Call it on the shard's thread. The shard
  // must outlive the client. CLIENT LIST shows `address`.
  static std::unique_ptr<LocalClient> Connect(Shard& shard, const std::string& address);
  LocalClient(const LocalClient&) = delete;
  LocalClient& operator=(const LocalClient&) = delete;

  bool connected() const { return socket_ != nullptr; }
  bool busy() const { return done_ != nullptr; }
  // Requires connected() and not busy(). Calls `done` once, possibly before returning, unless the
  // client is destroyed first. `done` may destroy it.
  void Call(const std::vector<std::string>& command, Done done);

 private:
  LocalClient() = default;
  void OnReceived(std::string_view bytes) override;
  void OnEnded(Socket::End) override { Disconnect(); }
  void Disconnect();
  void Finish(std::optional<http::Reply> reply);

  std::unique_ptr<Socket> socket_;
  http::ReplyReader reader_;
  Done done_;
};

}  // namespace server
