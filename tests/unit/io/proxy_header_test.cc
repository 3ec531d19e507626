#include "server/platform/io/proxy_header.h"

#include <doctest/doctest.h>

#include <string>

#include "server/platform/config/network.h"

namespace server {
namespace {

using HeaderState = ProxyHeader::State;
using std::string_literals::operator""s;

std::string BinaryHeader(const std::string& kinds, const std::string& rest) {
  return "\r\n\r\n\0\r\nQUIT\n"s + kinds + static_cast<char>(rest.size() >> 8) +
         static_cast<char>(rest.size()) + rest;
}

TEST_CASE("proxy header: both versions name the client, and only when they are complete") {
  const std::string ipv6 = "\x20\x01"s + std::string(13, '\0') + "\x07";
  const std::pair<std::string, std::string> headers[] = {
      {"PROXY TCP4 10.1.2.3 10.0.0.1 4711 6379\r\n", "10.1.2.3:4711"},
      {"PROXY TCP6 2001:0::7 ::1 80 6379\r\n", "[2001::7]:80"},
      {"PROXY UNKNOWN\r\n", ""},
      {BinaryHeader("\x21\x11", "\x0a\x01\x02\x03\x7f\0\0\x01\x12\x67\0\x50 extensions"s),
       "10.1.2.3:4711"},
      {BinaryHeader("\x21\x21", ipv6 + ipv6 + "\0\x50\0\x50"s), "[2001::7]:80"},
      {BinaryHeader("\x20\0"s, ""), ""}};
  for (const auto& [bytes, client] : headers) {
    CAPTURE(bytes);
    const ProxyHeader header = ProxyHeader::Parse(bytes + "PING\r\n");
    CHECK(header.state == HeaderState::kComplete);
    CHECK(header.size == bytes.size());
    CHECK(header.client == client);
    for (size_t size = 0; size < bytes.size(); ++size) {
      const HeaderState state = ProxyHeader::Parse(bytes.substr(0, size)).state;
      CHECK((state == HeaderState::kUndecided || state == HeaderState::kIncomplete));
    }
  }
}

TEST_CASE("proxy header: other protocols have none, and a damaged one is no client's") {
  for (const char* bytes : {"*1\r\n", "PING\r\n", "POST /", "\x16\x03", "\r\nPING"})
    CHECK(ProxyHeader::Parse(bytes).state == HeaderState::kAbsent);
  for (const std::string& bytes :
       {"PROXY TCP4 <b> 10.0.0.1 1 2\r\n"s, "PROXY TCP4 10.0.0.1 10.0.0.1 65536 2\r\n"s,
        "PROXY TCP4 ::1 ::1 1 2\r\n"s, "PROXY \r\n"s, "PROXY " + std::string(200, 'x'),
        BinaryHeader("\x21\x11", "short"), BinaryHeader("\x31\x11", std::string(12, 'x')),
        BinaryHeader("\x21\x11", std::string(5000, 'x'))})
    CHECK(ProxyHeader::Parse(bytes).state == HeaderState::kMalformed);
}

TEST_CASE("proxy header: a network contains its addresses, in both forms of IPv4") {
  const Network network = Network::Parse("10.1.128.0/17").value();
  CHECK(network.Contains("10.1.255.3"));
  CHECK(network.Contains("::ffff:10.1.128.0"));
  CHECK(!network.Contains("10.1.127.255"));
  CHECK(!network.Contains(""));
  CHECK(!Network::Parse("0.0.0.0/0").value().Contains("2001::7"));
  CHECK(Network::Parse("2001::/16").value().Contains("2001::7"));
  for (const char* text : {"", "proxy", "abcd", "10.0.0.1/33", "10.0.0.1/", "::/129", "10.0.0"})
    CHECK(!Network::Parse(text));
}

}  // namespace
}  // namespace server
