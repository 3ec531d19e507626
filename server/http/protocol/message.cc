#include "server/http/protocol/message.h"

#include <algorithm>
#include <cstdio>
#include <ctime>

namespace server::http {

bool IsFieldText(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) {
    const auto byte = static_cast<unsigned char>(c);
    return byte == '\t' || (byte >= 0x20 && byte != 0x7f);
  });
}

bool IsToken(std::string_view text) {
  constexpr std::string_view kMarks = "!#$%&'*+-.^_`|~";
  return !text.empty() && std::all_of(text.begin(), text.end(), [&](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           kMarks.find(c) != std::string_view::npos;
  });
}

std::optional<std::string> Request::FindList(std::string_view name) const {
  std::optional<std::string> list;
  for (const Header& header : headers) {
    if (header.name != name) continue;
    list = list ? *list + ", " + header.value : header.value;
  }
  return list;
}

std::string_view ReasonOf(int status) {
  switch (status) {
    case 100:
      return "Continue";
    case 200:
      return "OK";
    case 201:
      return "Created";
    case 204:
      return "No Content";
    case 304:
      return "Not Modified";
    case 400:
      return "Bad Request";
    case 401:
      return "Unauthorized";
    case 403:
      return "Forbidden";
    case 404:
      return "Not Found";
    case 405:
      return "Method Not Allowed";
    case 408:
      return "Request Timeout";
    case 409:
      return "Conflict";
    case 411:
      return "Length Required";
    case 412:
      return "Precondition Failed";
    case 413:
      return "Content Too Large";
    case 415:
      return "Unsupported Media Type";
    case 417:
      return "Expectation Failed";
    case 421:
      return "Misdirected Request";
    case 431:
      return "Request Header Fields Too Large";
    case 500:
      return "Internal Server Error";
    case 501:
      return "Not Implemented";
    case 502:
      return "Bad Gateway";
    case 503:
      return "Service Unavailable";
    case 504:
      return "Gateway Timeout";
    case 505:
      return "HTTP Version Not Supported";
    case 507:
      return "Insufficient Storage";
    default:
      return "Unknown";
  }
}

Response TextResponse(int status, std::string text) {
  text += '\n';
  return {.status = status,
          .headers = {{"Content-Type", "text/plain; charset=utf-8"}},
          .body = std::move(text)};
}

std::string FormatDate(int64_t unix_s) {
  constexpr const char* kDays[] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
  constexpr const char* kMonths[] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                     "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
  const time_t time = unix_s;
  tm parts{};
  gmtime_r(&time, &parts);
  char text[64];
  std::snprintf(text, sizeof text, "%s, %02d %s %04d %02d:%02d:%02d GMT", kDays[parts.tm_wday],
                parts.tm_mday, kMonths[parts.tm_mon], parts.tm_year + 1900, parts.tm_hour,
                parts.tm_min, parts.tm_sec);
  return text;
}

std::string FormatResponse(const Response& response, const Delivery& delivery) {
  // RFC 9110 §8.6: these responses carry no Content-Length and no body.
  const bool bodiless = response.status == 204 || response.status == 304 || response.status < 200;
  std::string out = "HTTP/1.1 " + std::to_string(response.status) + " ";
  out += ReasonOf(response.status);
  out += "\r\nDate: " + FormatDate(delivery.unix_s) + "\r\n";
  bool has_tag = false;
  bool has_cache_control = false;
  for (const Header& header : response.headers) {
    has_tag = has_tag || header.name == "ETag";
    has_cache_control = has_cache_control || header.name == "Cache-Control";
    out += header.name;
    out += ": ";
    for (const char c : header.value) out += c == '\r' || c == '\n' || c == '\0' ? ' ' : c;
    out += "\r\n";
  }
  if (!bodiless) {
    out += "Content-Length: " + std::to_string(response.body_bytes.value_or(response.body.size())) +
           "\r\n";
  }
  // A cached response may be stale immediately. An ETag lets the cache revalidate it.
  if (!has_cache_control) {
    out += has_tag ? "Cache-Control: no-cache\r\n" : "Cache-Control: no-store\r\n";
  }
  if (delivery.close) {
    out += "Connection: close\r\n";
  } else if (delivery.keep_alive) {
    out += "Connection: keep-alive\r\n";
  }
  out += "\r\n";
  if (!delivery.head && !bodiless) out += response.body;
  return out;
}

}  // namespace server::http
