#include "tools/client/url.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"

namespace client {
namespace {

// Takes the text before the separator, and the separator, off `rest`.
std::string_view TakeUntil(std::string_view& rest, char separator) {
  const std::string_view taken = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(rest.size(), taken.size() + 1));
  return taken;
}

std::string Unescape(std::string_view text) {
  std::string plain;
  for (size_t at = 0; at < text.size(); ++at) {
    const std::optional<uint8_t> byte = text[at] == '%' && at + 2 < text.size()
                                            ? base::ParseNumber<uint8_t>(text.substr(at + 1, 2), 16)
                                            : std::nullopt;
    plain += byte ? static_cast<char>(*byte) : text[at];
    if (byte) at += 2;
  }
  return plain;
}

Status SetOption(Url& url, const std::string& name, const std::string& value) {
  TlsOptions& tls = url.tls;
  if (name == "db") return Fail(Code::kInvalid, "the URL names database " + value + ": omit it");
  if (name.starts_with("ssl_") && !tls.enabled) {
    return Fail(Code::kInvalid, "the URL's option " + name + " needs rediss://");
  }
  const std::pair<std::string_view, std::string*> texts[] = {
      {"username", &url.user},
      {"password", &url.password},
      {"ssl_ca_certs", &tls.ca_file},
      {"ssl_ca_path", &tls.ca_directory},
      {"ssl_certfile", &tls.certificate_file},
      {"ssl_keyfile", &tls.key_file},
      {"ssl_password", &tls.key_password}};
  for (const auto& [known, text] : texts) {
    if (name != known) continue;
    *text = value;
    return {};
  }
  if (name != "ssl_cert_reqs" && name != "ssl_check_hostname") {
    return Fail(Code::kInvalid, "the URL has an unknown option: " + name);
  }
  const std::string word = base::ToLower(value);
  const bool on = word == "required" || word == "true" || word == "yes" || word == "1";
  if (!on && word != "none" && word != "false" && word != "no" && word != "0") {
    return Fail(Code::kInvalid, "the URL's option " + name + " must be yes or no");
  }
  (name == "ssl_cert_reqs" ? tls.verifies : tls.checks_host_name) = on;
  return {};
}

}  // namespace

std::string Address::ToString() const {
  if (port == 0) return host;
  const bool is_ipv6 = host.find(':') != std::string::npos;
  return (is_ipv6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

Result<Address> ParseAddress(std::string_view text) {
  Address address;
  const bool has_brackets = text.starts_with('[');
  const size_t colon = text.rfind(':');
  if (colon != std::string_view::npos &&
      (has_brackets ? !text.ends_with(']') : text.find(':') == colon)) {
    address.port = base::ParseNumber<uint16_t>(text.substr(colon + 1)).value_or(0);
    if (address.port == 0) return Fail(Code::kInvalid, "the port must be a number from 1 to 65535");
    text = text.substr(0, colon);
  }
  if (has_brackets && !text.ends_with(']')) return Fail(Code::kInvalid, "the address lacks a ']'");
  if (has_brackets) text = text.substr(1, text.size() - 2);
  if (text.find('@') != std::string_view::npos) {
    return Fail(Code::kInvalid, "a login needs a URL: write redis://user:password@host:port");
  }
  if (!text.empty()) address.host = text;
  return address;
}

Result<Url> ParseUrl(std::string_view text) {
  Url url;
  std::string_view scheme = "redis";
  std::string_view query;
  std::string_view path;
  if (const size_t end = text.find("://"); end != std::string_view::npos) {
    scheme = text.substr(0, end);
    query = text.substr(end + 3);
    text = TakeUntil(query, '?');
    if (const size_t at = text.rfind('@'); at != std::string_view::npos) {
      std::string_view login = text.substr(0, at);
      url.user = Unescape(TakeUntil(login, ':'));
      url.password = Unescape(login);
      text.remove_prefix(at + 1);
    }
    path = text.substr(std::min(text.find('/'), text.size()));
    text.remove_suffix(path.size());
  }
  url.tls.enabled = scheme == "rediss";
  if (scheme == "unix") {
    if (path.empty() || !text.empty()) return Fail(Code::kInvalid, "write unix:///absolute/path");
    url.address = {.host = Unescape(path), .port = 0};
  } else if (scheme == "redis" || url.tls.enabled) {
    Result<Address> address = ParseAddress(text);
    if (!address) return std::unexpected(address.error());
    url.address = *address;
    if (path.size() > 1)
      return std::unexpected(SetOption(url, "db", Unescape(path.substr(1))).error());
  } else {
    return Fail(Code::kInvalid, "a URL must begin with redis://, rediss:// or unix://");
  }
  while (!query.empty()) {
    std::string_view option = TakeUntil(query, '&');
    const std::string name = Unescape(TakeUntil(option, '='));
    if (Status set = SetOption(url, name, Unescape(option)); !set)
      return std::unexpected(set.error());
  }
  return url;
}

}  // namespace client
