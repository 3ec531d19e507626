// One client of the HTTP port: a socket and its conversation. Lives on the home shard's thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/admin/local_client.h"
#include "server/http/conversation.h"
#include "server/io/handle.h"
#include "server/io/socket.h"

namespace server {

class HttpConnection final : private http::Conversation::Handler, public Socket::User {
 public:
  using Answer = std::function<void(http::Response)>;
  struct Events {
    std::function<std::optional<http::Response>(HttpConnection&, const http::Request& head)> refuse;
    // `answer` is called once, on this thread, within the call or later; the connection may be gone
    // by then.
    std::function<void(HttpConnection&, http::Request, Answer answer)> on_request;
    std::function<void()> on_received;  // What connections hold may have grown.
  };

  struct Client {
    bool from_here = false;  // On this machine.
    std::string address;     // "ip:port"
  };

  // `session` null: without TLS. `read_buffer`: may be shared by all connections of the thread. All
  // must outlive this.
  HttpConnection(Handle<uv_stream_t> stream, std::unique_ptr<TlsSession> session,
                 const Client& client, const uv_buf_t& read_buffer, const Events& events,
                 uint64_t now_ms);
  ~HttpConnection() override;

  bool Start();
  void Tick(uint64_t now_ms);
  // There is no room for what it sends.
  void Abort(int status, const std::string& what);
  // The node stops: the next answer is the last, and who has been idle for so long is let go.
  void Leave(uint64_t idle_ms);
  void Close();
  bool closed() const { return socket_ == nullptr; }
  bool from_here() const { return from_here_; }  // The client is on this machine.
  const http::Conversation& conversation() const { return conversation_; }
  const std::string& address() const { return address_; }  // "ip:port"
  // Whose commands its requests become; null until one needs it.
  std::unique_ptr<LocalClient>& commands() { return commands_; }
  bool runs_command() const { return commands_ && commands_->busy(); }

  // The answer under way will take so much until it is handed over.
  void Expect(uint64_t answer_bytes) { expected_bytes_ = answer_bytes; }
  size_t answer_bytes() const { return expected_bytes_ + output_.capacity(); }
  size_t held_bytes() const { return conversation_.held_bytes() + answer_bytes(); }

 private:
  std::optional<http::Response> Refuse(const http::Request& head) override;
  void OnRequest(http::Request request) override;
  int64_t UnixTime() override;
  void OnReceived(std::string_view bytes) override;
  void OnEnded(int status) override;
  void Pump();
  bool Send();
  void Follow();
  uint64_t Now();

  std::unique_ptr<Socket> socket_;
  const bool from_here_;
  const Events& events_;
  http::Conversation conversation_;
  std::shared_ptr<HttpConnection*>
      self_;  // Null inside once this is closed: late callbacks ask it.
  const uv_buf_t read_buffer_;
  const std::string address_;
  std::unique_ptr<LocalClient> commands_;
  size_t expected_bytes_ = 0;
  std::string output_;
  size_t sent_ = 0;  // Of output_.
  uint64_t now_ms_;
  bool reading_ = false;
  bool sending_ = false;    // With libuv.
  bool shut_down_ = false;  // Our side of the stream.
  bool pumping_ = false;
};

}  // namespace server
