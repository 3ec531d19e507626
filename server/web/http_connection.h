// One client of the HTTP port: a socket and its conversation. Lives on the home shard's thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server/http/console/reply_cutter.h"
#include "server/http/protocol/conversation.h"
#include "server/http/protocol/reply_reader.h"
#include "server/platform/acl/users.h"
#include "server/platform/io/event_loop.h"
#include "server/platform/io/socket.h"

namespace server {

class ClientPorts;

// An in-process client that speaks RESP to the home shard over a socket pair. Its commands pass the
// same checks, limits and waits as any other client's. It runs one call at a time.
class LocalClient final : public Socket::User {
 public:
  // Gets nullopt if the connection was lost. The outcome of the command is then unknown.
  using Done = std::function<void(std::optional<http::Reply>)>;

  // The replies are complete only with kDone.
  using Relayed = std::function<void(console::ReplyCutter::State, std::string replies)>;

  // Returns null at the limit of clients or open files. Call it on the shard's thread. The shard
  // must outlive the client. CLIENT LIST shows `address`.
  static std::unique_ptr<LocalClient> Connect(EventLoop& loop, ClientPorts& ports,
                                              const std::string& address);
  LocalClient(const LocalClient&) = delete;
  LocalClient& operator=(const LocalClient&) = delete;

  bool connected() const { return socket_ != nullptr; }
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
  // Requires connected() and not busy(). Calls `done` once, possibly before returning, unless the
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

  std::unique_ptr<Socket> socket_;
  uint64_t connection_ = 0;
  Login login_;
  http::ReplyReader reader_;
  Done done_;
  console::ReplyCutter cutter_{0};
  Relayed relayed_;
  bool waits_ = false;
};

class HttpConnection final : private http::Conversation::Handler, public Socket::User {
 public:
  using Answer = std::function<void(http::Response)>;
  struct Events {
    std::function<std::optional<http::Response>(HttpConnection&, const http::Request& head)> refuse;
    // `answer` must be called once on this thread, during the call or later. It may outlive the
    // connection.
    std::function<void(HttpConnection&, http::Request, Answer answer)> on_request;
    std::function<void(HttpConnection&)> on_received;  // held_bytes() may have grown.
    // The rest of a body is read only after AdmitBody.
    std::function<void(HttpConnection&)> on_body;
    // A connection has held `before` bytes, and holds `now`.
    std::function<void(size_t before, size_t now)> on_resized;
  };

  struct Client {
    bool from_here = false;        // On this machine.
    std::string address;           // "ip:port"
    std::string_view why_no_data;  // Empty if it may have keys and the console.
  };

  // `session` is null for a plain connection. `loop` and `events` must outlive this object.
  HttpConnection(EventLoop& loop, Stream stream, std::unique_ptr<TlsSession> session,
                 const Client& client, const Events& events);
  ~HttpConnection() override;

  bool Start();
  void Tick(uint64_t now_ms);
  // Rejects the request because a memory limit is reached.
  void Abort(int status, const std::string& what);
  // For a shutdown. Closes the connection after the next response, or now if it has been idle for
  // `idle_ms`.
  void Leave(uint64_t idle_ms);
  void Close();
  bool closed() const { return socket_ == nullptr; }
  bool from_here() const { return from_here_; }  // The client is on this machine.
  std::string_view why_no_data() const { return why_no_data_; }
  // It holds null once the connection is closed.
  const std::shared_ptr<HttpConnection*>& handle() const { return self_; }
  const http::Conversation& conversation() const { return conversation_; }
  const std::string& address() const { return address_; }  // "ip:port"
  // The client that runs this connection's commands. Null between requests.
  std::unique_ptr<LocalClient>& commands() { return commands_; }
  bool waits_for_lease() const { return commands_ && commands_->waits(); }
  bool runs_for_console() const { return commands_ && commands_->relays(); }

  // Reserves memory for the pending response until it is delivered.
  void Expect(uint64_t answer_bytes) {
    expected_bytes_ = answer_bytes;
    ReportSize();
  }
  // Reserves memory for the body until it is answered, or its sender turns out to be slow.
  void AdmitBody(uint64_t bytes);
  size_t admitted_bytes() const { return body_ == Body::kAdmitted ? expected_bytes_ : 0; }
  size_t answer_bytes() const { return expected_bytes_ + output_.capacity(); }
  size_t held_bytes() const { return conversation_.held_bytes() + answer_bytes(); }

 private:
  enum class Body { kNone, kWaiting, kAdmitted };

  std::optional<http::Response> Refuse(const http::Request& head) override;
  void OnRequest(http::Request request) override;
  int64_t UnixTime() override;
  void OnReceived(std::string_view bytes) override;
  void OnEnded(Socket::End end) override;
  void AbandonWait();
  void Pump();
  bool Send();
  void UpdateSocket();
  void ReportSize();

  EventLoop& loop_;
  std::unique_ptr<Socket> socket_;
  const bool from_here_;
  const std::string_view why_no_data_;
  const Events& events_;
  http::Conversation conversation_;
  std::shared_ptr<HttpConnection*> self_;  // Holds null once closed, for late callbacks.
  const std::string address_;
  std::unique_ptr<LocalClient> commands_;
  size_t expected_bytes_ = 0;
  size_t reported_bytes_ = 0;
  std::string output_;
  size_t sent_ = 0;  // An offset into output_.
  Body body_ = Body::kNone;
  uint64_t admitted_ms_ = 0;
  size_t read_bytes_ = 0;   // The size of each read. 0 while the socket is not read.
  bool sending_ = false;    // A Socket::Write is pending.
  bool shut_down_ = false;  // The sending direction is closed.
  bool pumping_ = false;
};

}  // namespace server
