// Reads the head of a request: its first line and its headers.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <tl/expected.hpp>

#include "server/http/protocol/message.h"

namespace server::http {

// The error for the client. The connection then closes, because parsing cannot resume.
struct HttpError {
  int status = 400;
  std::string what;
};

// How the body is delimited.
struct Framing {
  bool chunked = false;
  uint64_t length = 0;  // If not chunked.
};

struct Head {
  Request request;  // Without its body.
  Framing framing;
};

// `bytes` includes the final empty line, and every line ends in CR LF. The parser is stricter than
// the RFC, to prevent request smuggling. It refuses anything that a proxy might read differently:
// two lengths, a length with chunks, folded lines, or spaces around names.
tl::expected<Head, HttpError> ParseHead(std::string_view bytes);

constexpr size_t kHeadersMax = 100;

}  // namespace server::http
