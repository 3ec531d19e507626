// http-parser splits the head, and this file adds the checks that it omits. Bodies go to
// BodyReader instead, which is stricter about chunks.
#include "server/http/protocol/head_parser.h"

#include <http_parser.h>

#include <algorithm>

#include "base/ascii.h"
#include "base/parse_number.h"

namespace server::http {
namespace {

using Failure = tl::unexpected<HttpError>;

Failure Fail(int status, std::string what) {
  return Failure(HttpError{.status = status, .what = std::move(what)});
}

// Collects the fragments that the library's callbacks deliver.
struct Found {
  std::string target;
  std::vector<Header> headers;
  bool in_value = true;  // The last fragment was a value, so the next name begins a header.
  bool complete = false;
};

Found& Of(http_parser* parser) { return *static_cast<Found*>(parser->data); }

http_parser_settings Callbacks() {
  http_parser_settings settings;
  http_parser_settings_init(&settings);
  settings.on_url = [](http_parser* parser, const char* at, size_t size) {
    Of(parser).target.append(at, size);
    return 0;
  };
  settings.on_header_field = [](http_parser* parser, const char* at, size_t size) {
    Found& found = Of(parser);
    if (std::exchange(found.in_value, false)) found.headers.emplace_back();
    if (found.headers.size() > kHeadersMax) return 1;
    found.headers.back().name.append(at, size);
    return 0;
  };
  settings.on_header_value = [](http_parser* parser, const char* at, size_t size) {
    Found& found = Of(parser);
    found.in_value = true;
    found.headers.back().value.append(at, size);
    return 0;
  };
  settings.on_headers_complete = [](http_parser* parser) {
    Of(parser).complete = true;
    return 0;
  };
  return settings;
}

// Rejects lines that the library would accept. Every line is known to end in CR LF.
bool LinesAreSound(std::string_view bytes) {
  size_t begin = bytes.find("\r\n") + 2;  // The first header.
  const std::string_view first = bytes.substr(0, begin - 2);
  if (!IsFieldText(first) || std::count(first.begin(), first.end(), ' ') != 2) return false;
  while (bytes.substr(begin) != "\r\n") {
    const size_t end = bytes.find("\r\n", begin);
    const std::string_view line = bytes.substr(begin, end - begin);
    const size_t colon = line.find(':');
    if (colon == std::string_view::npos || !IsToken(line.substr(0, colon))) return false;
    if (!IsFieldText(line.substr(colon + 1))) return false;
    begin = end + 2;
  }
  return true;
}

Method MethodOf(unsigned method) {
  switch (method) {
    case HTTP_GET:
      return Method::kGet;
    case HTTP_HEAD:
      return Method::kHead;
    case HTTP_PUT:
      return Method::kPut;
    case HTTP_DELETE:
      return Method::kDelete;
    case HTTP_POST:
      return Method::kPost;
    default:
      return Method::kOther;
  }
}

// In absolute form ("http://host/path", as sent to proxies) only the path counts.
bool SplitTarget(const std::string& target, Request& request) {
  std::string_view rest = target;
  if (rest == "*") {
    request.path = rest;
    return true;
  }
  if (!rest.starts_with('/')) {
    const std::string lower = base::ToLower(rest.substr(0, 8));
    if (!lower.starts_with("http://") && !lower.starts_with("https://")) return false;
    const size_t slash = rest.find('/', rest.find("//") + 2);
    rest = slash == std::string_view::npos ? "/" : rest.substr(slash);
  }
  if (rest.find('#') != std::string_view::npos) return false;
  const size_t mark = rest.find('?');
  request.path = rest.substr(0, mark);
  if (mark != std::string_view::npos) request.query = rest.substr(mark + 1);
  return true;
}

size_t CountOf(const Request& request, std::string_view name) {
  return static_cast<size_t>(std::count_if(request.headers.begin(), request.headers.end(),
                                           [&](const Header& h) { return h.name == name; }));
}

// Follows RFC 9112 §6.3, and refuses the request wherever the RFC leaves a choice.
tl::expected<Framing, HttpError> FramingOf(const Request& request) {
  const size_t lengths = CountOf(request, "content-length");
  const size_t codings = CountOf(request, "transfer-encoding");
  if (lengths + codings > 1) return Fail(400, "more than one thing says how long the body is");
  if (codings == 1) {
    if (request.http_1_0) return Fail(400, "Transfer-Encoding in HTTP/1.0");
    if (base::ToLower(*request.Find("transfer-encoding")) != "chunked") {
      return Fail(501, "the only Transfer-Encoding is chunked");
    }
    return Framing{.chunked = true};
  }
  if (lengths == 0) return Framing{};
  const std::optional<uint64_t> length =
      base::ParseNumber<uint64_t>(*request.Find("content-length"));
  if (!length) return Fail(400, "Content-Length is no number");
  return Framing{.length = *length};
}

Failure OfLibrary(http_errno error) {
  switch (error) {
    case HPE_INVALID_METHOD:
      return Fail(501, "unknown method");
    case HPE_INVALID_VERSION:
      return Fail(505, "only HTTP/1.1 and HTTP/1.0 are spoken here");
    case HPE_INVALID_TRANSFER_ENCODING:
      return Fail(501, "the only Transfer-Encoding is chunked");
    case HPE_HEADER_OVERFLOW:
    case HPE_CB_header_field:
      return Fail(431, "too many headers");
    default:
      return Fail(400, http_errno_description(error));
  }
}

}  // namespace

tl::expected<Head, HttpError> ParseHead(std::string_view bytes) {
  http_parser parser;
  http_parser_init(&parser, HTTP_REQUEST);
  Found found;
  parser.data = &found;
  const http_parser_settings callbacks = Callbacks();
  (void)http_parser_execute(&parser, &callbacks, bytes.data(), bytes.size());
  const http_errno error = HTTP_PARSER_ERRNO(&parser);
  if (error != HPE_OK) return OfLibrary(error);
  if (!found.complete || !LinesAreSound(bytes)) return Fail(400, "malformed head");
  if (parser.http_major != 1 || parser.http_minor > 1) {
    return Fail(505, "only HTTP/1.1 and HTTP/1.0 are spoken here");
  }

  Head head;
  Request& request = head.request;
  request.method = MethodOf(parser.method);
  request.http_1_0 = parser.http_minor == 0;
  request.headers = std::move(found.headers);
  for (Header& header : request.headers) {
    header.name = base::ToLower(header.name);
    while (header.value.ends_with(' ') || header.value.ends_with('\t')) header.value.pop_back();
  }
  if (!SplitTarget(found.target, request)) return Fail(400, "malformed target");
  const size_t hosts = CountOf(request, "host");
  if (hosts > 1 || (hosts == 0 && !request.http_1_0)) return Fail(400, "Host is asked for once");
  const tl::expected<Framing, HttpError> framing = FramingOf(request);
  if (!framing) return tl::unexpected(framing.error());
  head.framing = *framing;
  request.has_body = framing->chunked || framing->length > 0;

  const std::string connection = base::ToLower(request.FindList("connection").value_or(""));
  const bool says_close = connection.find("close") != std::string::npos;
  const bool says_keep = connection.find("keep-alive") != std::string::npos;
  request.keep_alive = !says_close && (!request.http_1_0 || says_keep);
  if (const auto expect = request.Find("expect"); expect && !request.http_1_0) {
    if (base::ToLower(*expect) != "100-continue") {
      return Fail(417, "only 100-continue can be expected");
    }
    request.expects_continue = true;
  }
  return head;
}

}  // namespace server::http
