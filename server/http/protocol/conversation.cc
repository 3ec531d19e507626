#include "server/http/protocol/conversation.h"

#include <utility>

#include "base/large_string.h"

namespace server::http {

Conversation::Conversation(Handler& handler, const Limits& limits, uint64_t now_ms)
    : handler_(handler), limits_(limits), now_ms_(now_ms), since_ms_(now_ms) {}

void Conversation::Enter(State state, uint64_t now_ms) {
  state_ = state;
  since_ms_ = now_ms;
  constexpr size_t kKeptBytesMax = 1024;
  if (buffer_.empty() && buffer_.capacity() > kKeptBytesMax) buffer_.shrink_to_fit();
}

void Conversation::Receive(std::string_view bytes, uint64_t now_ms) {
  now_ms_ = now_ms;
  if (state_ == State::kLingering || state_ == State::kClosed) return;
  buffer_.append(bytes);
  Advance();
}

void Conversation::Drop() {
  state_ = State::kClosed;
  parser_.reset();
  std::string().swap(buffer_);
}

void Conversation::OnEnd(uint64_t now_ms) {
  now_ms_ = now_ms;
  ended_ = true;
  // A client that half-closes after its request still gets the response.
  if (state_ == State::kHandling || state_ == State::kSending) return;
  Enter(State::kClosed, now_ms);
}

void Conversation::Advance() {
  if (std::exchange(advancing_, true)) return;
  while (BeginRequest() && Parse()) {
  }
  advancing_ = false;
}

// Returns whether a request is being read.
bool Conversation::BeginRequest() {
  if (state_ != State::kIdle) return state_ == State::kHead || state_ == State::kBody;
  // RFC 9112 §2.2: ignore empty lines before a request.
  size_t begin = 0;
  while (std::string_view(buffer_).substr(begin, 2) == "\r\n") begin += 2;
  buffer_.erase(0, begin);
  if (buffer_.empty() || buffer_ == "\r") return false;
  parser_.emplace(RequestParser::Limits{.head_bytes_max = limits_.head_bytes_max,
                                        .body_bytes_max = limits_.body_bytes_max});
  Enter(State::kHead, now_ms_);
  return true;
}

// Returns false if it needs more input.
bool Conversation::Parse() {
  std::string_view rest = buffer_;
  const RequestParser::Outcome outcome = parser_->Read(rest);
  buffer_.erase(0, buffer_.size() - rest.size());
  if (outcome == RequestParser::Outcome::kHead) OnHead();
  if (outcome == RequestParser::Outcome::kComplete) Dispatch();
  if (outcome == RequestParser::Outcome::kFailed) Refuse(parser_->error());
  return outcome != RequestParser::Outcome::kNeedMore;
}

void Conversation::OnHead() {
  const Request& request = parser_->request();
  is_head_ = request.method == Method::kHead;
  keeps_alive_ = request.keep_alive;
  is_http_1_0_ = request.http_1_0;
  if (std::optional<Response> refusal = handler_.Refuse(request)) {
    refusal->close = refusal->close || request.has_body;
    return Send(*refusal);
  }
  if (!request.has_body) return Dispatch();
  Enter(State::kBody, now_ms_);
  if (request.expects_continue && buffer_.empty()) output_ += "HTTP/1.1 100 Continue\r\n\r\n";
}

void Conversation::Dispatch() {
  request_bytes_ = parser_->held_bytes();
  Request request = std::move(parser_->request());
  parser_.reset();
  Enter(State::kHandling, now_ms_);
  handler_.OnRequest(std::move(request));
}

void Conversation::Answer(const Response& response, uint64_t now_ms) {
  now_ms_ = now_ms;
  if (state_ != State::kHandling) return;
  Send(response);
}

void Conversation::Refuse(const HttpError& error) {
  Response response = TextResponse(error.status, error.what);
  response.close = true;
  is_head_ = false;  // The method may be unknown, and the connection closes anyway.
  Send(response);
}

void Conversation::Abort(int status, const std::string& what, uint64_t now_ms) {
  now_ms_ = now_ms;
  if (state_ == State::kHead || state_ == State::kBody) Refuse({.status = status, .what = what});
}

void Conversation::Send(const Response& response) {
  closes_ = response.close || !keeps_alive_ || ended_ || last_;
  base::Append(output_, FormatResponse(response, {.head = is_head_,
                                                  .close = closes_,
                                                  .keep_alive = is_http_1_0_,
                                                  .unix_s = handler_.UnixTime()}));
  request_bytes_ = 0;
  parser_.reset();
  Enter(State::kSending, now_ms_);
}

void Conversation::OnProgress(uint64_t now_ms) {
  now_ms_ = now_ms;
  if (state_ == State::kSending) since_ms_ = now_ms;
}

void Conversation::OnSent(uint64_t now_ms) {
  now_ms_ = now_ms;
  if (state_ != State::kSending) return;
  if (ended_) return Enter(State::kClosed, now_ms);
  Enter(closes_ ? State::kLingering : State::kIdle, now_ms);
  if (closes_) buffer_.clear();
  Advance();
}

bool Conversation::wants_input() const {
  if (ended_ || state_ == State::kClosed) return false;
  if (state_ == State::kHandling || state_ == State::kSending) {
    return buffer_.size() < limits_.read_ahead_bytes_max;
  }
  return true;
}

uint64_t Conversation::TimeoutMs() const {
  switch (state_) {
    case State::kIdle:
      return limits_.idle_ms;
    case State::kHead:
      return limits_.head_ms;
    case State::kBody:
      return limits_.body_ms + parser_->body_bytes() * 1000 / limits_.body_bytes_per_s;
    case State::kSending:
      return limits_.send_ms;
    case State::kLingering:
      return limits_.linger_ms;
    default:
      return UINT64_MAX;
  }
}

void Conversation::Tick(uint64_t now_ms) {
  now_ms_ = now_ms;
  if (now_ms - since_ms_ < TimeoutMs()) return;
  if (state_ == State::kHead || state_ == State::kBody) {
    return Refuse({.status = 408, .what = "the request did not come in time"});
  }
  Enter(State::kClosed, now_ms);
}

}  // namespace server::http
