// Parses a request's target and its Authorization header.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace server::http {

// "%2F" to "/", byte for byte, so that any key can be named; nullopt if a '%' is not followed by
// two hex digits.
std::optional<std::string> PercentDecode(std::string_view text);

// The value of `name` in a query ("a=1&b=2"), still encoded; the first one counts.
std::optional<std::string_view> FindParameter(std::string_view query, std::string_view name);

struct Credentials {
  std::string user;
  std::string password;
};
// Parses "Basic <base64 of user:password>" (RFC 7617). Returns nullopt for anything else.
std::optional<Credentials> ParseBasic(std::string_view authorization);

// Whether a Host header is an IP address or localhost. A request made through DNS rebinding carries
// the page's own host name instead.
bool IsPlainHost(std::string_view host);

}  // namespace server::http
