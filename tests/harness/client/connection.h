// The C++ tests' blocking client of the Redis protocol. It is built on hiredis and not on
// tools/client, so that the product's own code never judges the product's replies.
#pragma once

#include <hiredis/hiredis.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

namespace harness {

struct Free {
  void operator()(redisReply* reply) const { freeReplyObject(reply); }
  void operator()(redisContext* context) const { redisFree(context); }
};
using Reply = std::unique_ptr<redisReply, Free>;
using Command = std::vector<std::string>;

// A failure closes the connection, and every later call fails.
class Connection {
 public:
  Connection() = default;
  // `address` is "host:port", or else the path of a Unix socket.
  Connection(const std::string& address, std::chrono::milliseconds connect_limit,
             std::chrono::milliseconds silence_limit);

  bool connected() const { return context_ != nullptr; }
  void Close() { context_.reset(); }
  void CloseIfServerHas();

  void Append(const Command& command);  // Sends nothing before Flush or a receive.
  bool Flush();
  Reply Receive();  // Null after a failure.
  // Null also at the deadline, which leaves the connection open.
  Reply ReceiveBefore(std::chrono::steady_clock::time_point deadline);
  Reply Call(const Command& command);

  // These describe the failure.
  const std::string& error() const { return error_; }
  bool closed_by_server() const { return closed_by_server_; }

 private:
  bool Check(int status);

  std::unique_ptr<redisContext, Free> context_;
  std::string error_;
  bool closed_by_server_ = false;
};

}  // namespace harness
