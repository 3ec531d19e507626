#include "server/platform/io/proxy_header.h"

#include <arpa/inet.h>

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/parse_number.h"
#include "base/text.h"

namespace server {
namespace {

using ProxyState = ProxyHeader::State;

constexpr std::string_view kProxyTextStart = "PROXY ";
constexpr std::string_view kProxyBinaryStart("\r\n\r\n\0\r\nQUIT\n", 12);

std::string ProxiedAddress(int family, const void* address, uint16_t port) {
  std::array<char, INET6_ADDRSTRLEN> text = {};
  const std::string host = inet_ntop(family, address, text.data(), text.size());
  return (family == AF_INET6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

// PROXY TCP4|TCP6 source destination source-port destination-port CRLF, or PROXY UNKNOWN ... CRLF
ProxyHeader ParseProxyText(std::string_view bytes) {
  constexpr size_t kLineBytesMax = 107;
  const size_t end = bytes.substr(0, kLineBytesMax).find("\r\n");
  if (end == std::string_view::npos)
    return {bytes.size() < kLineBytesMax ? ProxyState::kIncomplete : ProxyState::kMalformed};
  const std::vector<std::string_view> words = base::Split(bytes.substr(0, end), ' ');
  if (words.size() >= 2 && words[1] == "UNKNOWN") return {ProxyState::kComplete, end + 2};
  if (words.size() != 6 || (words[1] != "TCP4" && words[1] != "TCP6")) return {};
  const int family = words[1] == "TCP4" ? AF_INET : AF_INET6;
  const std::optional<uint16_t> port = base::ParseNumber<uint16_t>(words[4]);
  in6_addr address{};
  if (!port || inet_pton(family, std::string(words[2]).c_str(), &address) != 1) return {};
  return {ProxyState::kComplete, end + 2, ProxiedAddress(family, &address, *port)};
}

// Big-endian:
//   signature 12 bytes | version 4 bits, command 4 | family 4 bits, transport 4 | size u16 |
//   source | destination | source port u16 | destination port u16 | extensions
ProxyHeader ParseProxyBinary(std::string_view bytes) {
  constexpr size_t kHeadBytes = 16;
  constexpr uint8_t kLocal = 0x20;
  constexpr uint8_t kProxied = 0x21;
  constexpr uint8_t kTcp4 = 0x11;
  constexpr uint8_t kTcp6 = 0x21;
  const auto byte = [bytes](size_t index) { return static_cast<uint8_t>(bytes[index]); };
  const auto number = [byte](size_t index) {
    return static_cast<uint16_t>(byte(index) << 8 | byte(index + 1));
  };
  if (bytes.size() < kHeadBytes) return {ProxyState::kIncomplete};
  const size_t size = kHeadBytes + number(14);
  if ((byte(12) != kLocal && byte(12) != kProxied) || size > ProxyHeader::kBytesMax) return {};
  if (bytes.size() < size) return {ProxyState::kIncomplete};
  if (byte(12) == kLocal || (byte(13) != kTcp4 && byte(13) != kTcp6))
    return {ProxyState::kComplete, size};
  const size_t ports = kHeadBytes + (byte(13) == kTcp4 ? 2 * 4 : 2 * 16);
  if (size < ports + 4) return {};
  return {
      ProxyState::kComplete, size,
      ProxiedAddress(byte(13) == kTcp4 ? AF_INET : AF_INET6, &bytes[kHeadBytes], number(ports))};
}

}  // namespace

ProxyHeader ProxyHeader::Parse(std::string_view bytes) {
  if (bytes.starts_with(kProxyTextStart)) return ParseProxyText(bytes);
  if (bytes.starts_with(kProxyBinaryStart)) return ParseProxyBinary(bytes);
  const bool may_begin = kProxyTextStart.starts_with(bytes) || kProxyBinaryStart.starts_with(bytes);
  return {may_begin ? State::kUndecided : State::kAbsent};
}

}  // namespace server
