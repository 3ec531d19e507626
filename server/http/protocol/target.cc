#include "server/http/protocol/target.h"

#include <openssl/evp.h>

#include <algorithm>

#include "base/ascii.h"

namespace server::http {
namespace {

std::optional<std::string> Base64Decode(std::string_view text) {
  const std::string_view digits = text.substr(0, text.find('='));
  std::string out(text.size(), '\0');
  const int size = EVP_DecodeBlock(reinterpret_cast<unsigned char*>(out.data()),
                                   reinterpret_cast<const unsigned char*>(text.data()),
                                   static_cast<int>(text.size()));
  if (size < 0) return std::nullopt;
  return out.substr(0, digits.size() * 3 / 4);  // OpenSSL's size includes the padding.
}

bool IsSchemeBasic(std::string_view text) {
  constexpr std::string_view kBasic = "basic ";
  return text.size() > kBasic.size() &&
         std::equal(kBasic.begin(), kBasic.end(), text.begin(),
                    [](char wanted, char c) { return wanted == c || wanted == (c | 0x20); });
}

}  // namespace

std::optional<std::string> PercentDecode(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      out += text[i];
      continue;
    }
    const int high = i + 2 < text.size() ? base::HexValue(text[i + 1]) : -1;
    const int low = i + 2 < text.size() ? base::HexValue(text[i + 2]) : -1;
    if (high < 0 || low < 0) return std::nullopt;
    out += static_cast<char>(high * 16 + low);
    i += 2;
  }
  return out;
}

std::optional<std::string_view> FindParameter(std::string_view query, std::string_view name) {
  while (!query.empty()) {
    const size_t end = std::min(query.find('&'), query.size());
    const std::string_view part = query.substr(0, end);
    const size_t equals = std::min(part.find('='), part.size());
    if (part.substr(0, equals) == name) return part.substr(std::min(equals + 1, part.size()));
    query.remove_prefix(std::min(end + 1, query.size()));
  }
  return std::nullopt;
}

std::optional<Credentials> ParseBasic(std::string_view authorization) {
  if (!IsSchemeBasic(authorization)) return std::nullopt;
  authorization.remove_prefix(authorization.find(' '));
  while (authorization.starts_with(' ')) authorization.remove_prefix(1);
  const std::optional<std::string> plain = Base64Decode(authorization);
  if (!plain) return std::nullopt;
  const size_t colon = plain->find(':');
  if (colon == std::string::npos) return std::nullopt;
  return Credentials{plain->substr(0, colon), plain->substr(colon + 1)};
}

bool IsPlainHost(std::string_view host) {
  if (host.starts_with('[')) return true;  // An IPv6 address.
  host = host.substr(0, host.find(':'));
  if (host == "localhost") return true;
  return !host.empty() && std::all_of(host.begin(), host.end(),
                                      [](char c) { return c == '.' || (c >= '0' && c <= '9'); });
}

}  // namespace server::http
