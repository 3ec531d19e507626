// The state machine of one HTTP connection, without the socket. It takes received bytes, passes
// requests to a handler one at a time, and produces the bytes to send.
//
// The head, the body and the read-ahead are bounded in size, and the client's time for each step is
// bounded too. A request starts only after the previous response is sent, so a pipeline costs no
// more than a single request. Each call passes the time in monotonic milliseconds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "server/http/protocol/message.h"
#include "server/http/protocol/request_parser.h"

namespace server::http {

class Conversation {
 public:
  struct Limits {
    size_t head_bytes_max = 16 << 10;
    uint64_t body_bytes_max = 64 << 20;
    size_t read_ahead_bytes_max = 64 << 10;  // May be exceeded by one read.
    uint64_t idle_ms = 75'000;               // Between requests.
    uint64_t head_ms = 10'000;               // From a head's first byte to its last.
    uint64_t body_ms = 10'000;               // Plus one second per body_bytes_per_s received.
    uint64_t body_bytes_per_s = 16 << 10;
    uint64_t send_ms = 20'000;   // Without any progress.
    uint64_t linger_ms = 2'000;  // See wants_shutdown.
  };

  class Handler {
   public:
    virtual ~Handler() = default;
    // Called before the body is read. Returning a response refuses the request without reading its
    // body.
    virtual std::optional<Response> Refuse(const Request& head) = 0;
    // Must call Answer exactly once, during this call or later.
    virtual void OnRequest(Request request) = 0;
    virtual int64_t UnixTime() = 0;  // For the header Date.
  };

  Conversation(Handler& handler, const Limits& limits, uint64_t now_ms);

  void Receive(std::string_view bytes, uint64_t now_ms);
  void OnEnd(uint64_t now_ms);  // End of input.
  void Answer(const Response& response, uint64_t now_ms);
  // Rejects a partly received request with this response, when a limit is reached.
  void Abort(int status, const std::string& what, uint64_t now_ms);
  // Returns the bytes to send. No more follow until OnSent reports that all were sent.
  std::string TakeOutput() { return std::exchange(output_, {}); }
  void OnProgress(uint64_t now_ms);  // Part of the output was sent.
  void OnSent(uint64_t now_ms);
  void Tick(uint64_t now_ms);  // About once a second.
  // Makes the next response the last one, and announces that in it.
  void BeLast() { last_ = true; }
  void Drop();  // Frees the buffers of a connection that has been closed.

  bool wants_input() const;
  // True after the last response is sent. The caller half-closes the socket and keeps reading
  // briefly. Closing with unread input would reset the connection and could discard the response.
  bool wants_shutdown() const { return state_ == State::kLingering; }
  bool closed() const { return state_ == State::kClosed; }  // The caller must close the socket.
  bool input_ended() const { return ended_; }
  bool sends_last_response() const { return closes_; }
  bool has_read_ahead() const { return !buffer_.empty(); }
  bool idle() const { return state_ == State::kIdle; }
  // Whether the client must act next: send a request, read the response or close.
  bool waits_for_client() const { return state_ != State::kHandling; }
  bool receives_body() const { return state_ == State::kBody; }
  uint64_t announced_body_bytes() const { return parser_ ? parser_->announced_body_bytes() : 0; }
  uint64_t since_ms() const { return since_ms_; }
  // The capacity of the buffers, which is up to twice their contents.
  size_t held_bytes() const {
    return buffer_.capacity() + (parser_ ? parser_->held_bytes() : request_bytes_) +
           output_.capacity();
  }

 private:
  enum class State { kIdle, kHead, kBody, kHandling, kSending, kLingering, kClosed };

  void Enter(State state, uint64_t now_ms);
  void Advance();
  bool BeginRequest();
  bool Parse();
  void OnHead();
  void Dispatch();
  void Refuse(const HttpError& error);
  void Send(const Response& response);
  uint64_t TimeoutMs() const;

  Handler& handler_;
  const Limits limits_;
  State state_ = State::kIdle;
  uint64_t now_ms_ = 0;
  uint64_t since_ms_ = 0;  // The time of the last state change or progress.
  bool advancing_ = false;
  bool ended_ = false;    // No more input comes.
  bool closes_ = false;   // The current response is the last one.
  bool last_ = false;     // The next response is the last one.
  std::string buffer_;    // Received, but not yet consumed.
  bool is_head_ = false;  // The current request is a HEAD.
  bool keeps_alive_ = true;
  bool is_http_1_0_ = false;
  std::optional<RequestParser> parser_;  // Set while a request is being read.
  size_t request_bytes_ = 0;             // The memory of the request that the handler has.
  std::string output_;
};

}  // namespace server::http
