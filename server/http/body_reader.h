// Reads a request body according to its framing. The input may be split at any byte.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "server/http/head_parser.h"

namespace server::http {

class BodyReader {
 public:
  BodyReader() = default;
  // Fails if the body exceeds `bytes_max`, and never buffers more.
  BodyReader(const Framing& framing, uint64_t bytes_max);

  // Consumes the body's bytes from the front of `bytes`.
  void Take(std::string_view& bytes);
  bool done() const { return state_ == State::kDone; }
  bool failed() const { return state_ == State::kFailed; }
  const HttpError& error() const { return error_; }  // Once failed().
  size_t size() const { return body_.size(); }
  size_t held_bytes() const { return body_.capacity(); }
  std::string TakeBody() { return std::move(body_); }

 private:
  // A chunk (RFC 9112 §7.1) is a hex size, an optional extension, CR LF, data, CR LF. The last
  // chunk has size 0, and is followed by trailers and an empty line. Trailers are dropped.
  enum class State { kData, kSizeLine, kChunk, kChunkEnd, kTrailer, kDone, kFailed };

  void Fail(int status, std::string what);
  bool TakeLine(std::string_view& bytes);
  void OnLine();
  void OnSizeLine(std::string_view line);
  void TakeData(std::string_view& bytes, State then);

  State state_ = State::kDone;
  uint64_t bytes_max_ = 0;
  uint64_t left_ = 0;  // Bytes remaining in the body or the current chunk.
  std::string body_;
  std::string line_;
  size_t trailer_bytes_ = 0;
  HttpError error_;
};

}  // namespace server::http
