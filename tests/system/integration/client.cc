#include "tests/system/integration/client.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>

namespace integration {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr std::chrono::seconds kTimeout(10);

std::string Show(const redisReply& reply) {
  switch (reply.type) {
    case REDIS_REPLY_INTEGER:
      return std::to_string(reply.integer);
    case REDIS_REPLY_NIL:
      return "(nil)";
    case REDIS_REPLY_ERROR:
      return "-" + std::string(reply.str, reply.len);
    case REDIS_REPLY_ARRAY: {
      std::string text = "[";
      for (size_t i = 0; i < reply.elements; ++i) {
        text += (i == 0 ? "" : ", ") + Show(*reply.element[i]);
      }
      return text + "]";
    }
    default:
      return std::string(reply.str, reply.len);
  }
}

}  // namespace

Client::Client(uint16_t port, std::chrono::seconds limit)
    : connection_("127.0.0.1:" + std::to_string(port), kTimeout, limit) {}

Client::Client(const std::string& unix_socket_path)
    : connection_(unix_socket_path, kTimeout, kTimeout) {}

std::string Client::Call(const harness::Command& command) {
  Append(command);
  return Receive();
}

std::string Client::Receive() {
  const harness::Reply reply = connection_.Receive();
  return reply ? Show(*reply) : "(closed)";
}

RawClient::RawClient(uint16_t port) : socket_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  closed_ = connect(socket_, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0;
}

RawClient::~RawClient() { close(socket_); }

size_t RawClient::SendSome(std::string_view bytes) {
  const ssize_t sent = send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  if (sent < 0 && errno != EAGAIN) closed_ = true;
  return sent < 0 ? 0 : static_cast<size_t>(sent);
}

bool RawClient::Send(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent <= 0) return false;
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
  return true;
}

std::string RawClient::Read(size_t bytes, milliseconds limit) {
  const auto deadline = steady_clock::now() + limit;
  std::string text;
  while (text.size() < bytes && !closed_) {
    const auto left = std::chrono::duration_cast<milliseconds>(deadline - steady_clock::now());
    pollfd poll_socket = {.fd = socket_, .events = POLLIN, .revents = 0};
    if (left.count() <= 0 || poll(&poll_socket, 1, static_cast<int>(left.count())) <= 0) break;
    char buffer[16384];
    const ssize_t count = recv(socket_, buffer, std::min(sizeof buffer, bytes - text.size()), 0);
    closed_ = count <= 0;
    if (count > 0) text.append(buffer, static_cast<size_t>(count));
  }
  return text;
}

std::string RawClient::ReadUntil(std::string_view end) {
  std::string text;
  while (!text.ends_with(end)) {
    const std::string byte = Read(1);
    if (byte.empty()) break;
    text += byte;
  }
  return text;
}

std::string RawClient::ReadReply() {
  std::string reply = ReadUntil("\r\n");
  if (reply.starts_with('$') && !reply.starts_with("$-"))
    reply += Read(std::stoul(reply.substr(1)) + 2);
  return reply;
}

std::string RawClient::ReadToEnd(milliseconds limit) { return Read(SIZE_MAX, limit); }

void RawClient::FinishSending() { shutdown(socket_, SHUT_WR); }

}  // namespace integration
