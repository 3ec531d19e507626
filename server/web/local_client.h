// A client on the home shard's thread that speaks RESP to that shard, on behalf of an HTTP client.
// Its commands pass the same checks, limits and waits as any other's. It runs one call at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/http/console/reply_cutter.h"
#include "server/http/protocol/reply_reader.h"
#include "server/platform/acl/users.h"
#include "server/platform/io/socket.h"
#include "server/shard/clients/local_stream.h"

namespace server {

class ClientPorts;

class LocalClient final : public Socket::User {
 public:
  // Gets nullopt if the connection was lost. The outcome of the command is then unknown.
  using Done = std::move_only_function<void(std::optional<http::Reply>)>;

  // The replies are complete only with kDone.
  using Relayed = std::function<void(console::ReplyCutter::State, std::string replies)>;

  // Returns null at the limit of clients. Call it on the shard's thread. The shard
  // must outlive the client. CLIENT LIST shows `address`.
  static std::unique_ptr<LocalClient> Connect(ClientPorts& ports, const std::string& address);
  ~LocalClient() override;
  LocalClient(const LocalClient&) = delete;
  LocalClient& operator=(const LocalClient&) = delete;

  bool connected() const { return !stream_->closed(); }
  uint64_t connection() const { return connection_; }  // See ClientPorts::AcceptLocal.

  // What it has logged in with. A change of the users makes that void.
  struct Login {
    acl::UsersPtr users;
    std::string user;
    std::string password;
    bool operator==(const Login&) const = default;
  };
  Login& login() { return login_; }

  bool busy() const { return done_ != nullptr || relays(); }
  // Requires connected() and not busy(). Calls `done` once, unless the
  // client is destroyed first. `done` may destroy it.
  void Call(const std::vector<std::string>& command, Done done);
  // The same for a command that waits for another client's lease.
  void Wait(const std::vector<std::string>& command, Done done);
  bool waits() const { return waits_; }
  // Like Call, for a pipeline whose replies go to the console without being parsed.
  void Relay(const std::vector<std::vector<std::string>>& pipeline, Relayed relayed);
  bool relays() const { return relayed_ != nullptr; }
  void Disconnect();  // A running command gets no reply.

 private:
  LocalClient() = default;
  void OnReceived(std::string_view bytes) override;
  void OnEnded(Socket::End) override { Disconnect(); }
  void Finish(std::optional<http::Reply> reply);
  void FinishRelay(console::ReplyCutter::State state);
  void Send(std::span<const std::vector<std::string>> pipeline);

  const std::shared_ptr<LocalStream> stream_ = std::make_shared<LocalStream>(*this);
  uint64_t connection_ = 0;
  Login login_;
  http::ReplyReader reader_;
  Done done_;
  console::ReplyCutter cutter_{0};
  Relayed relayed_;
  bool waits_ = false;
};

}  // namespace server
