// A single-use client for MIGRATE. It dials another server, sends commands and collects the
// replies. Use it only on its loop's thread.
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "discovery/resolver.h"
#include "server/api/foreign_call.h"
#include "server/http/protocol/reply_reader.h"
#include "server/platform/io/dialler.h"
#include "server/platform/io/socket.h"
#include "server/platform/io/timer.h"

namespace server {

class MigrationClient final : public Socket::User {
 public:
  using Done = std::function<void(ForeignOutcome)>;

  // `session` is null for a plain connection.
  MigrationClient(EventLoop& loop, discovery::Resolver& resolver,
                  std::unique_ptr<TlsSession> session, ForeignCall call);
  ~MigrationClient() override;

  // Calls `done` once, possibly before returning, unless the client is destroyed first. `done` may
  // destroy it.
  void Start(Done done);

 private:
  using Failure = ForeignOutcome::Failure;

  void OnDialled(Dialler::Outcome outcome, Stream stream);
  void SendSome();
  void OnReceived(std::string_view bytes) override;
  void OnEnded(Socket::End end) override;
  void OnReply(const http::Reply& reply);
  void RestartTimeout();
  void Finish(Failure failure);

  EventLoop& loop_;
  std::unique_ptr<TlsSession> session_;
  ForeignCall call_;
  Done done_;
  ForeignOutcome outcome_;

  Timer timeout_;
  Dialler dialler_;
  std::unique_ptr<Socket> socket_;          // Null until connected.
  std::shared_ptr<MigrationClient*> self_;  // Holds null after destruction.
  http::ReplyReader reader_;
  size_t greeted_ = 0;  // Commands of the greeting that were answered.
  size_t sent_ = 0;     // An index into call_.commands.
  bool sending_ = false;
};

}  // namespace server
