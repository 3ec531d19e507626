// A client of this node's own: speaks the Redis protocol to a connection of the home shard over a
// socket pair, so that what it asks for goes the way of any client's commands, checks, limits and
// waiting included. One command at a time.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/http/reply_reader.h"
#include "server/io/handle.h"

namespace server {

class Shard;

class LocalClient {
 public:
  // Nothing: the connection was lost, and with it what became of the command.
  using Done = std::function<void(std::optional<http::Reply>)>;

  // Null if it cannot be had: too many clients, or open files. On the shard's thread, which must
  // outlive it. `address`: whom CLIENT LIST names.
  static std::unique_ptr<LocalClient> Connect(Shard& shard, const std::string& address);
  ~LocalClient();
  LocalClient(const LocalClient&) = delete;
  LocalClient& operator=(const LocalClient&) = delete;

  bool connected() const { return stream_ != nullptr; }
  bool busy() const { return done_ != nullptr; }
  // While connected() and not busy(). `done` is called once, perhaps from within, and not once this
  // is gone, which `done` may cause.
  void Call(const std::vector<std::string>& command, Done done);

 private:
  struct Sending;

  explicit LocalClient(Shard& shard) : shard_(shard) {}
  void OnRead(ssize_t size, const char* bytes);
  void Lose();
  void Finish(std::optional<http::Reply> reply);

  Shard& shard_;
  Handle<uv_pipe_t> stream_;
  http::ReplyReader reader_;
  Done done_;
};

}  // namespace server
