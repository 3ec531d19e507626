#include "server/http/protocol/message.h"

#include <algorithm>
#include <chrono>
#include <span>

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
  constexpr std::string_view kDays[] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
  constexpr std::string_view kMonths[] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                          "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
  const std::chrono::sys_seconds time{std::chrono::seconds(unix_s)};
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss clock(time - day);
  // Each response needs it, so no format string is parsed.
  std::string text = "Ddd, 00 Mmm 0000 00:00:00 GMT";
  const auto put = [&text](size_t end, int64_t number) {
    for (; number != 0; number /= 10) text[--end] = static_cast<char>('0' + number % 10);
  };
  kDays[std::chrono::weekday(day).c_encoding()].copy(text.data(), 3);
  put(7, unsigned{date.day()});
  kMonths[unsigned{date.month()} - 1].copy(&text[8], 3);
  put(16, int{date.year()});
  put(19, clock.hours().count());
  put(22, clock.minutes().count());
  put(25, clock.seconds().count());
  return text;
}

std::string FormatResponse(const Response& response, const Delivery& delivery) {
  constexpr size_t kUsualHeadBytes = 400;
  // RFC 9110 §8.6: these responses carry no Content-Length and no body.
  const bool bodiless = response.status == 204 || response.status == 304 || response.status < 200;
  std::string out;
  out.reserve(kUsualHeadBytes + response.body.size());
  out.append("HTTP/1.1 ").append(std::to_string(response.status)).append(" ");
  out.append(ReasonOf(response.status))
      .append("\r\nDate: ")
      .append(FormatDate(delivery.unix_s))
      .append("\r\n");
  bool has_tag = false;
  bool has_cache_control = false;
  for (const Header& header : response.headers) {
    has_tag = has_tag || header.name == "ETag";
    has_cache_control = has_cache_control || header.name == "Cache-Control";
    out.append(header.name).append(": ").append(header.value);
    for (char& c : std::span(out).last(header.value.size()))
      c = c == '\r' || c == '\n' || c == '\0' ? ' ' : c;
    out += "\r\n";
  }
  if (!bodiless) {
    const uint64_t size = response.body_bytes.value_or(response.body.size());
    out.append("Content-Length: ").append(std::to_string(size)).append("\r\n");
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
