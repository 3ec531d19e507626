// One connection's requests and answers, without the socket: takes the bytes that came, hands over
// one request after the other, and has the bytes that are to be sent.
//
// Everything is bounded: the head and the body of a request, what is read ahead of it, and how long
// a client may take over each. A request is begun only when the answer to the one before has left,
// so a pipeline costs no more than a single request. The time comes with each call and never goes
// back (monotonic milliseconds).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/http/body_reader.h"
#include "server/http/message.h"

namespace server::http {

class Conversation {
 public:
  struct Limits {
    size_t head_bytes_max = 16 << 10;
    uint64_t body_bytes_max = 64 << 20;
    size_t read_ahead_bytes_max = 64 << 10;  // About: as much again as comes in one read.
    uint64_t idle_ms = 75'000;               // Between requests.
    uint64_t head_ms = 10'000;               // From a head's first byte to its last.
    uint64_t body_ms = 10'000;               // For a body, and a second more for each of these:
    uint64_t body_bytes_per_s = 16 << 10;
    uint64_t send_ms = 20'000;   // Without any progress.
    uint64_t linger_ms = 2'000;  // See wants_shutdown.
  };

  class Handler {
   public:
    virtual ~Handler() = default;
    // Before the body is read. A response refuses the request; a body that was to come is not read.
    virtual std::optional<Response> Refuse(const Request& head) = 0;
    // Answer is to be called once, from within or later.
    virtual void OnRequest(Request request) = 0;
    virtual int64_t UnixTime() = 0;  // For the header Date.
  };

  Conversation(Handler& handler, const Limits& limits, uint64_t now_ms);

  void Receive(std::string_view bytes, uint64_t now_ms);
  void OnEnd(uint64_t now_ms);  // The client sends no more.
  void Answer(const Response& response, uint64_t now_ms);
  // Ends a request that is still coming with this answer: there is no room for it.
  void Abort(int status, const std::string& what, uint64_t now_ms);
  // What is to be sent now; nothing more comes before all of it is, which OnSent says.
  std::string TakeOutput() { return std::exchange(output_, {}); }
  void OnProgress(uint64_t now_ms);  // Some of it has left.
  void OnSent(uint64_t now_ms);
  void Tick(uint64_t now_ms);  // About once a second.
  // Takes no request after the next answer, which says so.
  void BeLast() { last_ = true; }

  bool wants_input() const;
  // The last answer was sent: say so to the client (half-close), and read on for a moment, since a
  // socket closed with unread input resets the connection and may take the answer with it.
  bool wants_shutdown() const { return state_ == State::kLingering; }
  bool closed() const { return state_ == State::kClosed; }  // To be closed now.
  bool idle() const { return state_ == State::kIdle; }
  // It is the client's turn: to ask, to go on asking, to take the answer or to close.
  bool waits_for_client() const { return state_ != State::kHandling; }
  bool receives_body() const { return state_ == State::kBody; }
  uint64_t since_ms() const { return since_ms_; }
  // What the buffers take, which is up to twice of what is in them.
  size_t held_bytes() const {
    return buffer_.capacity() + body_.held_bytes() + request_bytes_ + output_.capacity();
  }

 private:
  enum class State { kIdle, kHead, kBody, kHandling, kSending, kLingering, kClosed };

  void Enter(State state, uint64_t now_ms);
  void Advance();
  bool TakeHead();
  void OnHead(std::string_view bytes);
  void TakeBody();
  void Dispatch();
  void Refuse(const HttpError& error);
  void Send(const Response& response);
  uint64_t TimeoutMs() const;

  Handler& handler_;
  const Limits limits_;
  State state_ = State::kIdle;
  uint64_t now_ms_ = 0;
  uint64_t since_ms_ = 0;  // In this state, or since the last progress in it.
  bool advancing_ = false;
  bool ended_ = false;    // No more input comes.
  bool closes_ = false;   // The answer that is being sent is the last one.
  bool last_ = false;     // So will be the next one.
  std::string buffer_;    // Read and not taken yet.
  size_t scanned_ = 0;    // So far no head ends in it.
  Request request_;       // Being read.
  bool is_head_ = false;  // What is answered is a HEAD.
  bool keeps_alive_ = true;
  bool is_http_1_0_ = false;
  size_t request_bytes_ = 0;  // Of the body that was handed over.
  BodyReader body_;
  std::string output_;
};

}  // namespace server::http
