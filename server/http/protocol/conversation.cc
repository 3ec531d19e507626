#include "server/http/protocol/conversation.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace server::http {
namespace {

constexpr size_t kSizeDigitsMax = 15;
constexpr size_t kSizeLineBytesMax = 256;
constexpr size_t kTrailerBytesMax = 4 << 10;

}  // namespace

BodyReader::BodyReader(const Framing& framing, uint64_t bytes_max)
    : bytes_max_(bytes_max), left_(framing.length) {
  if (framing.chunked) {
    state_ = State::kSizeLine;
  } else if (left_ > bytes_max_) {
    Fail(413, "the body is too large");
  } else if (left_ > 0) {
    state_ = State::kData;
  }
}

void BodyReader::Fail(int status, std::string what) {
  state_ = State::kFailed;
  error_ = {.status = status, .what = std::move(what)};
}

void BodyReader::Take(std::string_view& bytes) {
  while (!bytes.empty() && state_ != State::kDone && state_ != State::kFailed) {
    if (state_ == State::kData) {
      TakeData(bytes, State::kDone);
    } else if (state_ == State::kChunk) {
      TakeData(bytes, State::kChunkEnd);
    } else if (TakeLine(bytes)) {
      OnLine();
      line_.clear();
    }
  }
}

void BodyReader::TakeData(std::string_view& bytes, State then) {
  const size_t size = static_cast<size_t>(std::min<uint64_t>(left_, bytes.size()));
  body_.append(bytes.substr(0, size));
  bytes.remove_prefix(size);
  left_ -= size;
  if (left_ == 0) state_ = then;
}

// Returns true once line_ holds a complete line with its CR LF. No other line break is accepted.
bool BodyReader::TakeLine(std::string_view& bytes) {
  while (!bytes.empty()) {
    const char c = bytes.front();
    bytes.remove_prefix(1);
    const bool after_return = line_.ends_with('\r');
    if (after_return != (c == '\n')) {
      Fail(400, "malformed chunk");
      return false;
    }
    line_ += c;
    if (c == '\n') return true;
    if (line_.size() > kSizeLineBytesMax) {
      Fail(400, "a line between chunks is too long");
      return false;
    }
  }
  return false;
}

void BodyReader::OnLine() {
  const std::string_view line = std::string_view(line_).substr(0, line_.size() - 2);
  if (state_ == State::kChunkEnd) {
    if (!line.empty()) return Fail(400, "malformed chunk");
    state_ = State::kSizeLine;
  } else if (state_ == State::kTrailer) {
    trailer_bytes_ += line_.size();
    if (trailer_bytes_ > kTrailerBytesMax) return Fail(431, "too many trailers");
    if (line.empty()) state_ = State::kDone;
  } else {
    OnSizeLine(line);
  }
}

// RFC 9112 §7.1. Only an extension may follow the size. A proxy that parsed "3 7" differently would
// disagree about where the body ends.
void BodyReader::OnSizeLine(std::string_view line) {
  uint64_t size = 0;
  const auto [end, error] = std::from_chars(line.data(), line.data() + line.size(), size, 16);
  const auto digits = static_cast<size_t>(end - line.data());
  line.remove_prefix(digits);
  line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
  const bool ends = line.empty() || line.front() == ';';
  if (error != std::errc() || digits > kSizeDigitsMax || !ends) {
    return Fail(400, "malformed size of a chunk");
  }
  if (size > bytes_max_ - body_.size()) return Fail(413, "the body is too large");
  left_ = size;
  state_ = size == 0 ? State::kTrailer : State::kChunk;
}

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
  (void)body_.TakeBody();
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
  bool progressed = true;
  while (progressed) {
    switch (state_) {
      case State::kIdle:
      case State::kHead:
        progressed = TakeHead();
        break;
      case State::kBody: {
        const size_t before = buffer_.size();
        TakeBody();
        progressed = state_ != State::kBody && before != 0;
        break;
      }
      default:
        progressed = false;
    }
  }
  advancing_ = false;
}

// Returns false until the head is complete.
bool Conversation::TakeHead() {
  if (state_ == State::kIdle) {
    // RFC 9112 §2.2: ignore empty lines before a request.
    size_t begin = 0;
    while (std::string_view(buffer_).substr(begin, 2) == "\r\n") begin += 2;
    buffer_.erase(0, begin);
    scanned_ = 0;
    if (buffer_.empty() || buffer_ == "\r") return false;
    Enter(State::kHead, now_ms_);
  }
  for (; scanned_ < buffer_.size() && scanned_ < limits_.head_bytes_max; ++scanned_) {
    const char c = buffer_[scanned_];
    const bool after_return = scanned_ > 0 && buffer_[scanned_ - 1] == '\r';
    // Parsers disagree on whether a lone CR or LF ends a line.
    if (c == '\0' || after_return != (c == '\n')) {
      Refuse({.status = 400, .what = "a line of the head does not end in CR LF"});
      return false;
    }
    if (c != '\n' || !std::string_view(buffer_).substr(0, scanned_ + 1).ends_with("\r\n\r\n")) {
      continue;
    }
    const std::string head = buffer_.substr(0, scanned_ + 1);
    buffer_.erase(0, scanned_ + 1);
    scanned_ = 0;
    OnHead(head);
    return true;
  }
  if (scanned_ >= limits_.head_bytes_max) Refuse({.status = 431, .what = "the head is too large"});
  return false;
}

void Conversation::OnHead(std::string_view bytes) {
  tl::expected<Head, HttpError> head = ParseHead(bytes);
  if (!head) return Refuse(head.error());
  request_ = std::move(head->request);
  request_bytes_ = bytes.size() + request_.headers.capacity() * sizeof(request_.headers[0]);
  is_head_ = request_.method == Method::kHead;
  keeps_alive_ = request_.keep_alive;
  is_http_1_0_ = request_.http_1_0;
  body_ = BodyReader(head->framing, limits_.body_bytes_max);
  if (body_.failed()) return Refuse(body_.error());
  if (std::optional<Response> refusal = handler_.Refuse(request_)) {
    refusal->close = refusal->close || !body_.done();
    return Send(*refusal);
  }
  if (body_.done()) return Dispatch();
  Enter(State::kBody, now_ms_);
  if (!request_.expects_continue || !buffer_.empty()) return;
  output_ += "HTTP/1.1 100 Continue\r\n\r\n";
}

void Conversation::TakeBody() {
  std::string_view rest = buffer_;
  body_.Take(rest);
  buffer_.erase(0, buffer_.size() - rest.size());
  if (body_.failed()) return Refuse(body_.error());
  if (body_.done()) Dispatch();
}

void Conversation::Dispatch() {
  request_.body = body_.TakeBody();
  request_bytes_ += request_.body.capacity();
  body_ = BodyReader();
  Enter(State::kHandling, now_ms_);
  handler_.OnRequest(std::exchange(request_, {}));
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
  output_ += FormatResponse(response, {.head = is_head_,
                                       .close = closes_,
                                       .keep_alive = is_http_1_0_,
                                       .unix_s = handler_.UnixTime()});
  request_bytes_ = 0;
  // Move the reader out, because assigning an empty string would keep its memory.
  (void)std::exchange(body_, BodyReader());
  request_ = Request();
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
      return limits_.body_ms + body_.size() * 1000 / limits_.body_bytes_per_s;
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
