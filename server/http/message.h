// A request and a response of HTTP as values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace server::http {

enum class Method { kGet, kHead, kPut, kDelete, kOther };

struct Header {
  std::string name;  // Of a request: in lower case.
  std::string value;
};

struct Request {
  Method method = Method::kGet;
  std::string path;   // As sent, still percent-encoded; begins with '/', or is "*".
  std::string query;  // Behind the '?', likewise; empty if there is none.
  std::vector<Header> headers;
  std::string body;
  bool http_1_0 = false;
  bool keep_alive = true;  // The client does not mind another request on this connection.
  bool expects_continue = false;
  bool has_body = false;  // One follows the head.

  // The first one of that name (in lower case); nullopt if there is none.
  std::optional<std::string_view> Find(std::string_view name) const {
    for (const Header& header : headers) {
      if (header.name == name) return header.value;
    }
    return std::nullopt;
  }
  // A header whose value is a list may come in several lines, which mean the same as one.
  std::optional<std::string> FindList(std::string_view name) const;
};

struct Response {
  int status = 200;
  std::vector<Header> headers = {};  // Without those of the framing, which FormatResponse adds.
  std::string body = {};             // Of a HEAD: what a GET would give, or nothing.
  // Of a HEAD that has no `body`: how long it would be.
  std::optional<uint64_t> body_bytes = std::nullopt;
  bool close = false;  // No further request is taken on this connection.
};

// Whether it may be a header's value (RFC 9110 §5.5), and its name, or the name of a coding
// (§5.6.2).
bool IsFieldText(std::string_view text);
bool IsToken(std::string_view text);

// As the RFC names it: "Not Found".
std::string_view ReasonOf(int status);

// A short answer for people, as text/plain.
Response TextResponse(int status, std::string text);

// As the header Date has it (RFC 9110 §5.6.7): "Sun, 06 Nov 1994 08:49:37 GMT".
std::string FormatDate(int64_t unix_s);

struct Delivery {
  bool head = false;        // To a HEAD request, so without its body.
  bool close = false;       // Nothing comes after it, and the client is told so.
  bool keep_alive = false;  // To HTTP/1.0, which closes unless it is told that more may come.
  int64_t unix_s = 0;       // Now.
};

// The bytes of a response. What would end a header's line within its value is sent as a space: no
// value, wherever it comes from, begins a header or a response of its own.
std::string FormatResponse(const Response& response, const Delivery& delivery);

}  // namespace server::http
