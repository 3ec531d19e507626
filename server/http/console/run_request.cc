#include "server/http/console/run_request.h"

#include <utility>

#include "base/parse_number.h"
#include "resp/parser.h"

namespace server::console {
namespace {

std::unexpected<http::HttpError> Refused(int status, std::string what) {
  return std::unexpected(http::HttpError{.status = status, .what = std::move(what)});
}

// Browsers send Sec-Fetch-Site only over TLS and to loopback addresses. Elsewhere Origin decides.
bool IsFromOwnPage(const http::Request& head) {
  if (head.Find("x-console") != "1") return false;
  if (const auto site = head.Find("sec-fetch-site")) return *site == "same-origin";
  const auto origin = head.Find("origin");
  if (!origin) return true;  // The client is not a browser.
  const std::string host(head.Find("host").value_or(""));
  return *origin == "http://" + host || *origin == "https://" + host;
}

}  // namespace

std::expected<RunHead, http::HttpError> ParseRunHead(const http::Request& head) {
  if (head.method != http::Method::kPost) return Refused(405, "only POST");
  if (!IsFromOwnPage(head)) return Refused(403, "only the console's own page may send this");
  // The body is read before the login is checked, so its size must be known and small.
  const auto length = base::ParseNumber<size_t>(head.Find("content-length").value_or(""));
  if (head.has_body && !length) return Refused(411, "Content-Length is required");
  if (length.value_or(0) > kBodyBytesMax) return Refused(413, "the console sends at most 1 MiB");

  const auto database = base::ParseNumber<int>(head.Find("x-console-database").value_or("0"));
  if (!database) return Refused(400, "X-Console-Database is not a number");
  RunHead parsed{.login = std::nullopt,
                 .database = *database,
                 .is_dry_run = head.Find("x-console-dry-run") == "1"};
  if (const auto encoded = head.Find("x-console-user")) {
    const auto user = http::PercentDecode(*encoded);
    const auto password = http::PercentDecode(head.Find("x-console-password").value_or(""));
    if (!user || !password) return Refused(400, "the user or the password is not percent-encoded");
    parsed.login = http::Credentials{*user, *password};
  }
  return parsed;
}

std::expected<Commands, http::HttpError> ParseCommands(std::string_view body) {
  resp::Parser parser({});
  parser.set_authenticated(true);
  parser.Feed(body);
  Commands commands;
  resp::Parser::Command command;
  size_t unread = body.size();
  resp::Parser::Outcome outcome = parser.Next(command);
  for (; outcome == resp::Parser::Outcome::kCommand; outcome = parser.Next(command)) {
    if (commands.size() == kPipelineMax) return Refused(413, "more than 512 commands");
    commands.emplace_back(command.args.begin(), command.args.end());
    unread = parser.unread_bytes();
  }
  if (outcome == resp::Parser::Outcome::kProtocolError) return Refused(400, parser.error());
  if (unread != 0) return Refused(400, "the last command is incomplete");
  return commands;
}

}  // namespace server::console
