// One client of the HTTP port: a socket and its conversation. Lives on the home shard's thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/http/protocol/conversation.h"
#include "server/platform/io/event_loop.h"
#include "server/platform/io/socket.h"
#include "server/shard/clients/loan.h"
#include "server/web/local_client.h"

namespace server {

class Clients;

class HttpConnection final : private http::Conversation::Handler, public Loan::Client {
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

  // `session` is null for a plain connection. `loop`, `clients` and `events` must outlive it.
  HttpConnection(EventLoop& loop, Clients& clients, Stream stream,
                 std::unique_ptr<TlsSession> session, const Client& client, const Events& events);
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
  // Small responses to key requests leave together, or through an I/O thread. Call Cork before the
  // answer, and the other two at the end of the iteration, as for a Connection.
  static constexpr size_t kSmallResponseBytes = 32 << 10;
  void Cork() { is_corked_ = true; }
  void SendInBatch();
  void Uncork();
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
  void OnBatchSent(size_t size) override { sent_ += size; }
  void OnLentInput(std::string_view bytes) override { OnReceived(bytes); }
  void OnMayContinue() override { Pump(); }
  bool IsServedDuringScript() const override { return false; }
  void AbandonWait();
  void Pump();
  bool Send();
  bool SendThroughLoan();
  void UpdateSocket();
  void UpdateReading();
  void LendIfWanted();
  void ReportSize();

  EventLoop& loop_;
  std::unique_ptr<Socket> socket_;
  SocketBatch* const batch_;  // Null without io_uring.
  Loan loan_;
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
  size_t read_bytes_ = 0;   // The size of each read. 0 while this thread does not read.
  bool sending_ = false;    // A Socket::Write is pending.
  bool shut_down_ = false;  // The sending direction is closed.
  bool pumping_ = false;
  bool is_corked_ = false;
};

}  // namespace server
