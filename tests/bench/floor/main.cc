// floor_server: the lower bound for the CPU time of a Redis server on libuv, used by tools/bench.
// It finds the end of each request and answers +OK, with one write per read. It listens on loopback
// only. A client that sends anything but RESP arrays, or stops reading, is disconnected.
//
//   floor_server --port PORT [ignored arguments]
#include <uv.h>

#include <array>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>
#include <string_view>

#include "base/parse_number.h"

namespace {

constexpr size_t kRequestBytesMax = size_t{64} << 10;
constexpr int kBacklog = 511;

enum class Scan { kComplete, kNeedMore, kMalformed };

struct Client {
  uv_tcp_t socket;
  std::string output;
  size_t input_size = 0;
  std::array<char, kRequestBytesMax> input;
};

// Consumes "<type><length>\r\n". The line ending is skipped without being checked.
Scan TakeLength(std::string_view& bytes, char type, size_t& length) {
  if (bytes.empty()) return Scan::kNeedMore;
  if (bytes[0] != type) return Scan::kMalformed;
  length = 0;
  size_t at = 1;
  for (; at < bytes.size() && bytes[at] >= '0' && bytes[at] <= '9'; ++at) {
    length = length * 10 + static_cast<size_t>(bytes[at] - '0');
    if (length > kRequestBytesMax) return Scan::kMalformed;
  }
  if (bytes.size() < at + 2) return Scan::kNeedMore;
  bytes.remove_prefix(at + 2);
  return Scan::kComplete;
}

// Consumes one whole request, or nothing.
Scan TakeRequest(std::string_view& bytes) {
  std::string_view rest = bytes;
  size_t arguments = 0;
  if (const Scan scan = TakeLength(rest, '*', arguments); scan != Scan::kComplete) return scan;
  for (; arguments > 0; --arguments) {
    size_t size = 0;
    if (const Scan scan = TakeLength(rest, '$', size); scan != Scan::kComplete) return scan;
    if (rest.size() < size + 2) return Scan::kNeedMore;
    rest.remove_prefix(size + 2);
  }
  bytes = rest;
  return Scan::kComplete;
}

void Close(uv_stream_t* stream) {
  uv_close(reinterpret_cast<uv_handle_t*>(stream),
           [](uv_handle_t* handle) { delete static_cast<Client*>(handle->data); });
}

// If a request fills the whole buffer, libuv reports UV_ENOBUFS to OnRead.
void OnAllocate(uv_handle_t* handle, size_t /*suggested*/, uv_buf_t* buffer) {
  Client& client = *static_cast<Client*>(handle->data);
  *buffer = {client.input.data() + client.input_size, client.input.size() - client.input_size};
}

void OnRead(uv_stream_t* stream, ssize_t size, const uv_buf_t* /*buffer*/) {
  if (size < 0) return Close(stream);
  Client& client = *static_cast<Client*>(stream->data);
  std::string_view rest(client.input.data(), client.input_size + static_cast<size_t>(size));
  client.output.clear();
  Scan scan = TakeRequest(rest);
  for (; scan == Scan::kComplete; scan = TakeRequest(rest)) client.output += "+OK\r\n";
  if (scan == Scan::kMalformed) return Close(stream);
  std::memmove(client.input.data(), rest.data(), rest.size());
  client.input_size = rest.size();
  if (client.output.empty()) return;
  const uv_buf_t replies = {client.output.data(), client.output.size()};
  if (uv_try_write(stream, &replies, 1) != static_cast<int>(replies.len)) Close(stream);
}

void OnConnection(uv_stream_t* listener, int status) {
  if (status != 0) return;
  auto* client = new Client;  // Close deletes it.
  uv_tcp_init(listener->loop, &client->socket);
  client->socket.data = client;
  auto* stream = reinterpret_cast<uv_stream_t*>(&client->socket);
  if (uv_accept(listener, stream) != 0) return Close(stream);
  uv_tcp_nodelay(&client->socket, 1);
  uv_read_start(stream, OnAllocate, OnRead);
}

}  // namespace

int main(int argc, char** argv) {
  const bool has_port = argc >= 3 && std::string_view(argv[1]) == "--port";
  const auto port = base::ParseNumber<uint16_t>(has_port ? argv[2] : "");
  if (!port) {
    std::fprintf(stderr, "usage: floor_server --port PORT\n");
    return 2;
  }
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGTERM, [](int) { std::_Exit(0); });

  sockaddr_in address{};
  uv_ip4_addr("127.0.0.1", *port, &address);
  uv_tcp_t listener;
  uv_tcp_init(uv_default_loop(), &listener);
  int error = uv_tcp_bind(&listener, reinterpret_cast<const sockaddr*>(&address), 0);
  if (error == 0) {
    error = uv_listen(reinterpret_cast<uv_stream_t*>(&listener), kBacklog, OnConnection);
  }
  if (error != 0) {
    std::fprintf(stderr, "floor_server: port %d: %s\n", *port, uv_strerror(error));
    return 1;
  }
  return uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
