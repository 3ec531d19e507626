// Asks one server elsewhere, once: dials it, sends commands and gathers their replies. On its
// loop's thread.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "discovery/resolver.h"
#include "server/commands/keys/foreign_call.h"
#include "server/http/reply_reader.h"
#include "server/io/handle.h"
#include "server/io/socket.h"

namespace server {

class MigrationClient final : public Socket::User {
 public:
  using Done = std::function<void(ForeignOutcome)>;

  // `session` null: without TLS.
  MigrationClient(uv_loop_t* loop, std::unique_ptr<TlsSession> session, ForeignCall call);
  ~MigrationClient() override;

  // `done` is called once, perhaps from within, unless this is gone before, which `done` may cause.
  void Start(discovery::Resolver& resolver, Done done);

 private:
  using Failure = ForeignOutcome::Failure;
  struct Dial;

  void OnResolved(const discovery::AddressAnswer& answer);
  void Connect(const std::string& address);
  void OnConnected(int status);
  void SendSome();
  void OnReceived(std::string_view bytes) override;
  void OnEnded(int status) override;
  void OnReply(const http::Reply& reply);
  void Patience();  // Time begins anew.
  void Finish(Failure failure);

  uv_loop_t* loop_;
  std::unique_ptr<TlsSession> session_;
  ForeignCall call_;
  Done done_;
  ForeignOutcome outcome_;

  Handle<uv_timer_t> timer_;
  Handle<uv_stream_t> dialled_;     // While it connects.
  std::unique_ptr<Socket> socket_;  // Once it has.
  std::shared_ptr<MigrationClient*>
      self_;  // Null inside once this is gone: libuv's callbacks ask it.
  std::array<char, 4096> read_buffer_;
  http::ReplyReader reader_;
  size_t greeted_ = 0;  // Commands of the greeting that were answered.
  size_t sent_ = 0;     // Of call_.commands.
  bool sending_ = false;
};

}  // namespace server
