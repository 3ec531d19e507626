// Boost.Beast parses the request. This file bounds what Beast may buffer, and refuses the
// ambiguous forms that Beast accepts.
#include "server/http/protocol/request_parser.h"

#include <algorithm>
#include <boost/beast/http/basic_parser.hpp>
#include <optional>
#include <string>
#include <vector>

#include "base/ascii.h"

namespace server::http {
namespace {

namespace beast = boost::beast;
using BeastError = beast::http::error;

constexpr size_t kHeadersMax = 100;
constexpr size_t kChunkLinesBytesMax = 4 << 10;  // A chunk's size, extensions and trailers.

std::string_view ViewOf(beast::string_view text) { return {text.data(), text.size()}; }

Method MethodOf(beast::http::verb verb) {
  if (verb == beast::http::verb::get) return Method::kGet;
  if (verb == beast::http::verb::head) return Method::kHead;
  if (verb == beast::http::verb::put) return Method::kPut;
  if (verb == beast::http::verb::delete_) return Method::kDelete;
  return verb == beast::http::verb::post ? Method::kPost : Method::kOther;
}

// In absolute form ("http://host/path", as sent to proxies) the host does not count.
bool SplitTarget(std::string_view target, Request& request) {
  if (target.find('#') != std::string_view::npos) return false;
  if (!target.starts_with('/') && target != "*") {
    const std::string lower = base::ToLower(target.substr(0, 8));
    if (!lower.starts_with("http://") && !lower.starts_with("https://")) return false;
    const size_t host_end = target.find_first_of("/?", target.find("//") + 2);
    target.remove_prefix(std::min(host_end, target.size()));
  }
  const size_t mark = target.find('?');
  request.path = target.substr(0, mark);
  if (request.path.empty()) request.path = "/";
  if (mark != std::string_view::npos) request.query = target.substr(mark + 1);
  return true;
}

size_t CountOf(const Request& request, std::string_view name) {
  return static_cast<size_t>(std::ranges::count(request.headers, name, &Header::name));
}

// Beast also blames the version for a space in the target, and for a line that ends in a lone LF.
bool NamesOtherVersion(std::string_view head) {
  const std::string_view line = head.substr(0, head.find_first_of("\r\n"));
  return line.find(" HTTP/") != std::string_view::npos && !line.ends_with("/1.1") &&
         !line.ends_with("/1.0");
}

}  // namespace

// Copies what Beast finds into the request.
class RequestParser::Beast final : public beast::http::basic_parser<true> {
 public:
  explicit Beast(RequestParser& owner) : owner_(owner) {}

  // Parses the head, a chunk's size or some of the body, within the first `size_max` bytes.
  beast::error_code Step(std::string_view& bytes, size_t size_max) {
    beast::error_code error;
    const boost::asio::const_buffer window(bytes.data(), std::min(bytes.size(), size_max));
    bytes.remove_prefix(put(window, error));
    return error;
  }

 private:
  void on_request_impl(beast::http::verb verb, beast::string_view, beast::string_view target,
                       int version, beast::error_code& error) override {
    owner_.request_.method = MethodOf(verb);
    owner_.request_.http_1_0 = version == 10;
    if (!SplitTarget(ViewOf(target), owner_.request_)) error = BeastError::bad_target;
    if (verb == beast::http::verb::unknown) error = BeastError::bad_method;
  }
  void on_field_impl(beast::http::field, beast::string_view name, beast::string_view value,
                     beast::error_code& error) override {
    if (is_header_done()) return;  // A trailer must not pass for a header that has been checked.
    std::vector<Header>& headers = owner_.request_.headers;
    headers.push_back({base::ToLower(ViewOf(name)), std::string(ViewOf(value))});
    if (headers.size() > kHeadersMax) error = BeastError::header_limit;
  }
  void on_chunk_header_impl(uint64_t size, beast::string_view extensions,
                            beast::error_code& error) override {
    owner_.announced_bytes_ += size;
    // Beast accepts a lone LF between quotes, where a proxy may see the end of the line.
    if (!IsFieldText(ViewOf(extensions))) error = BeastError::bad_chunk_extension;
  }
  size_t on_body_impl(beast::string_view bytes, beast::error_code&) override {
    owner_.request_.body += ViewOf(bytes);
    return bytes.size();
  }
  size_t on_chunk_body_impl(uint64_t, beast::string_view bytes, beast::error_code& error) override {
    return on_body_impl(bytes, error);
  }
  void on_response_impl(int, beast::string_view, int, beast::error_code&) override {}
  void on_header_impl(beast::error_code&) override {}
  void on_body_init_impl(const boost::optional<uint64_t>&, beast::error_code&) override {}
  void on_finish_impl(beast::error_code&) override {}

  RequestParser& owner_;
};

RequestParser::RequestParser(const Limits& limits)
    : head_bytes_max_(limits.head_bytes_max), beast_(std::make_unique<Beast>(*this)) {
  constexpr size_t kUsualHeaders = 6;
  request_.headers.reserve(kUsualHeaders);
  beast_->header_limit(UINT32_MAX);  // It would count only the lines that are not yet consumed.
  beast_->body_limit(limits.body_bytes_max);
}

RequestParser::~RequestParser() = default;

RequestParser::Outcome RequestParser::Read(std::string_view& bytes) {
  return beast_->is_header_done() ? ReadBody(bytes) : ReadHead(bytes);
}

RequestParser::Outcome RequestParser::ReadHead(std::string_view& bytes) {
  const std::string_view window = bytes.substr(0, head_bytes_max_ - head_bytes_);
  const bool is_full = head_bytes_ + window.size() == head_bytes_max_;
  const size_t before = bytes.size();
  const beast::error_code error = beast_->Step(bytes, window.size());
  const std::string_view lines = window.substr(0, before - bytes.size());
  head_bytes_ += lines.size();
  // Beast consumes a header together with its continuation lines, and joins them.
  if (lines.find("\n ") != std::string_view::npos || lines.find("\n\t") != std::string_view::npos) {
    return Fail(400, "a header is folded");
  }
  if (!error) return CheckHead();
  if (error == BeastError::need_more) {
    return is_full ? Fail(431, "the head is too large") : Outcome::kNeedMore;
  }
  if (error == BeastError::header_limit) return Fail(431, "too many headers");
  if (error == BeastError::body_limit) return Fail(413, "the body is too large");
  if (error == BeastError::bad_method) return Fail(501, "unknown method");
  if (error != BeastError::bad_version) return Fail(400, error.message());
  if (NamesOtherVersion(window)) return Fail(505, "only HTTP/1.1 and HTTP/1.0 are spoken here");
  return Fail(400, "the first line is malformed, or does not end in CR LF");
}

// Follows RFC 9112 §3.2 and §6.3, and refuses the request wherever the RFC leaves a choice.
RequestParser::Outcome RequestParser::CheckHead() {
  const size_t hosts = CountOf(request_, "host");
  if (hosts > 1 || (hosts == 0 && !request_.http_1_0)) return Fail(400, "Host is asked for once");
  if (CountOf(request_, "content-length") + CountOf(request_, "transfer-encoding") > 1 ||
      request_.Find("content-length").value_or("").find(',') != std::string_view::npos) {
    return Fail(400, "more than one thing says how long the body is");
  }
  if (const std::optional<std::string_view> coding = request_.Find("transfer-encoding")) {
    if (request_.http_1_0) return Fail(400, "Transfer-Encoding in HTTP/1.0");
    if (!base::EqualsIgnoreCase(*coding, "chunked")) {
      return Fail(501, "the only Transfer-Encoding is chunked");
    }
  }
  if (const auto expect = request_.Find("expect"); expect && !request_.http_1_0) {
    if (!base::EqualsIgnoreCase(*expect, "100-continue")) {
      return Fail(417, "only 100-continue can be expected");
    }
    request_.expects_continue = true;
  }
  // Beast's keep_alive() would overlook "close" in HTTP/1.0, and obey Proxy-Connection.
  const std::string connection = base::ToLower(request_.FindList("connection").value_or(""));
  const bool says_close = connection.find("close") != std::string::npos;
  const bool says_keep = connection.find("keep-alive") != std::string::npos;
  request_.keep_alive = !says_close && (!request_.http_1_0 || says_keep);
  request_.has_body = !beast_->is_done();
  announced_bytes_ = beast_->content_length().value_or(0);
  return Outcome::kHead;
}

RequestParser::Outcome RequestParser::ReadBody(std::string_view& bytes) {
  // Beast fails an assertion if it resumes the last chunk with fewer bytes than these.
  constexpr std::string_view kShortestEnd = "0\r\n\r\n";
  while (!beast_->is_done()) {
    const bool between_chunks = body_bytes() == announced_bytes_;
    if (bytes.size() < (between_chunks ? kShortestEnd.size() : 1)) return Outcome::kNeedMore;
    const beast::error_code error =
        beast_->Step(bytes, between_chunks ? kChunkLinesBytesMax : bytes.size());
    if (error == BeastError::need_more) {
      if (bytes.size() < kChunkLinesBytesMax) return Outcome::kNeedMore;
      return Fail(431, "a chunk's extensions or trailers are too large");
    }
    if (error == BeastError::body_limit) return Fail(413, "the body is too large");
    if (error) return Fail(400, error.message());
  }
  return Outcome::kComplete;
}

RequestParser::Outcome RequestParser::Fail(int status, std::string_view what) {
  error_ = {.status = status, .what = std::string(what)};
  return Outcome::kFailed;
}

}  // namespace server::http
