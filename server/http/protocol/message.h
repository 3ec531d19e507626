// A request and a response of HTTP as values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace server::http {

enum class Method { kGet, kHead, kPut, kDelete, kPost, kOther };

struct Header {
  std::string name;  // Lower case in a request.
  std::string value;
};

struct Request {
  Method method = Method::kGet;
  std::string path;   // As sent, still percent-encoded; begins with '/', or is "*".
  std::string query;  // The part after '?', also encoded. May be empty.
  std::vector<Header> headers;
  std::string body;
  bool http_1_0 = false;
  bool keep_alive = true;  // The client allows reusing the connection.
  bool expects_continue = false;
  bool has_body = false;

  // Returns the first header with this lower-case name.
  std::optional<std::string_view> Find(std::string_view name) const {
    for (const Header& header : headers) {
      if (header.name == name) return header.value;
    }
    return std::nullopt;
  }
  // Joins all headers of this name, because a list may be split over several lines.
  std::optional<std::string> FindList(std::string_view name) const;
};

// Why a request is refused.
struct HttpError {
  int status = 400;
  std::string what;
};

struct Response {
  int status = 200;
  std::vector<Header> headers = {};  // FormatResponse adds the framing headers.
  std::string body = {};             // For HEAD: the body of the GET, or empty.
  // The content length, for a HEAD response without `body`.
  std::optional<uint64_t> body_bytes = std::nullopt;
  bool close = false;  // No further request is taken on this connection.
};

// IsFieldText validates a header value (RFC 9110 §5.5). IsToken validates the name of a header or
// coding (§5.6.2).
bool IsFieldText(std::string_view text);
bool IsToken(std::string_view text);

// The reason phrase, such as "Not Found".
std::string_view ReasonOf(int status);

// A short, human-readable text/plain response.
Response TextResponse(int status, std::string text);

// Formats for the Date header (RFC 9110 §5.6.7): "Sun, 06 Nov 1994 08:49:37 GMT".
std::string FormatDate(int64_t unix_s);

struct Delivery {
  bool head = false;        // Omits the body.
  bool close = false;       // Announces that the connection closes.
  bool keep_alive = false;  // For HTTP/1.0 clients, which close by default.
  int64_t unix_s = 0;       // Now.
};

// Serialises a response. Line breaks in header values become spaces, which prevents header
// injection and response splitting.
std::string FormatResponse(const Response& response, const Delivery& delivery);

}  // namespace server::http
