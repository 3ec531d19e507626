// Reads one HTTP request from a stream of bytes that may break anywhere.
//
// It is stricter than RFC 9112, to prevent request smuggling. It refuses anything that a proxy
// might read differently: two lengths, a length with chunks, folded lines, or a lone CR or LF.
// Memory grows only with received bytes, never with an announced length. Trailers are dropped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "server/http/protocol/message.h"

namespace server::http {

class RequestParser {
 public:
  struct Limits {
    size_t head_bytes_max = 0;
    uint64_t body_bytes_max = 0;
  };
  enum class Outcome { kNeedMore, kHead, kComplete, kFailed };

  explicit RequestParser(const Limits& limits);
  ~RequestParser();

  // Consumes bytes from the front of `bytes`. The next call must begin with those that are left.
  // It stops once with kHead, before any of the body. After kFailed, parsing cannot resume.
  [[nodiscard]] Outcome Read(std::string_view& bytes);

  Request& request() { return request_; }            // Valid from kHead on. Its body then grows.
  const HttpError& error() const { return error_; }  // After kFailed.
  size_t body_bytes() const { return request_.body.size(); }
  uint64_t announced_body_bytes() const { return announced_bytes_; }  // More chunks may follow.
  size_t held_bytes() const {
    return head_bytes_ + request_.headers.capacity() * sizeof(Header) + request_.body.capacity();
  }

 private:
  class Beast;

  Outcome ReadHead(std::string_view& bytes);
  Outcome CheckHead();
  Outcome ReadBody(std::string_view& bytes);
  Outcome Fail(int status, std::string_view what);

  const size_t head_bytes_max_;
  const std::unique_ptr<Beast> beast_;
  Request request_;
  size_t head_bytes_ = 0;
  uint64_t announced_bytes_ = 0;
  HttpError error_;
};

}  // namespace server::http
