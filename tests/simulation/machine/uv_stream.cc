// libuv's streams, on simulated sockets.
#include <cassert>
#include <list>

#include "tests/simulation/machine/tcp_socket.h"
#include "tests/simulation/machine/uv_loop.h"

namespace sim {
namespace {

class UvStream final : public UvHandle {
 public:
  UvStream(uv_loop_t* raw_loop, void* raw_handle, uv_handle_type type)
      : UvHandle(raw_loop, raw_handle, type) {
    on_event = [this] { OnEvent(); };
    stop = [this] { Cancel(); };
  }

  int Adopt(int descriptor) {
    if (descriptor < 0) return UV_EAGAIN;
    file = descriptor;
    socket = &Process::current()->Get<TcpSocket>(file);
    socket->on_ready = [this] { MarkReady(); };
    return 0;
  }

  void Flush() {
    while (!writes.empty()) {
      std::string_view& bytes = writes.front().second;
      const ssize_t sent = socket->Send(bytes);
      if (sent == -EAGAIN) return;
      const auto size = static_cast<size_t>(std::max<ssize_t>(sent, 0));
      bytes.remove_prefix(size);
      stream()->write_queue_size -= size;
      if (sent < 0 || bytes.empty()) EndWrite(sent < 0 ? static_cast<int>(sent) : 0);
    }
    if (shutdown == nullptr) return;
    socket->ShutDown();
    Complete(std::exchange(shutdown, nullptr), 0);
  }

  int file = -1;
  TcpSocket* socket = nullptr;
  uv_connection_cb on_connection = nullptr;
  uv_connect_t* connect = nullptr;
  uv_shutdown_t* shutdown = nullptr;
  std::list<std::pair<uv_write_t*, std::string_view>> writes;

 private:
  uv_stream_t* stream() const { return reinterpret_cast<uv_stream_t*>(raw); }

  template <typename Request>
  void Complete(Request* request, int status) {
    if (request != nullptr) loop.pending.emplace_back([=] { request->cb(request, status); });
  }

  void EndWrite(int status) {
    stream()->write_queue_size -= writes.front().second.size();
    Complete(writes.front().first, status);
    writes.pop_front();
  }

  void Cancel() {
    Complete(connect, UV_ECANCELED);
    while (!writes.empty()) EndWrite(UV_ECANCELED);
    Complete(shutdown, UV_ECANCELED);
    if (file >= 0) Process::current()->Close(file);
  }

  bool HasInput() const {
    return !is_closing && (stream()->read_cb || on_connection) && socket->readable();
  }

  void OnEvent() {
    if (connect != nullptr) return Complete(std::exchange(connect, nullptr), -socket->error());
    Flush();
    if (HasInput()) on_connection != nullptr ? on_connection(stream(), 0) : Read();
    if (HasInput()) MarkReady();
  }

  void Read() {
    uv_buf_t buffer{};
    stream()->alloc_cb(raw, 64 << 10, &buffer);
    const ssize_t size = socket->Receive({buffer.base, buffer.len});
    const uv_read_cb callback = stream()->read_cb;
    if (size <= 0) stream()->read_cb = nullptr;
    callback(stream(), size == 0 ? ssize_t{UV_EOF} : size, &buffer);
  }
};

UvStream& StreamOf(const void* raw) { return UvHandle::Of<UvStream>(raw); }

int PutAddress(const Address& address, sockaddr* out) {
  return uv_ip4_addr(address.host().c_str(), address.port, reinterpret_cast<sockaddr_in*>(out));
}

}  // namespace
}  // namespace sim

using sim::StreamOf;

int uv_tcp_init(uv_loop_t* loop, uv_tcp_t* handle) {
  new sim::UvStream(loop, handle, UV_TCP);
  return 0;
}

int uv_pipe_init(uv_loop_t* loop, uv_pipe_t* handle, int /*ipc*/) {
  new sim::UvStream(loop, handle, UV_NAMED_PIPE);
  return 0;
}

int uv_tcp_open(uv_tcp_t* handle, uv_os_sock_t sock) { return StreamOf(handle).Adopt(sock); }
int uv_pipe_open(uv_pipe_t* handle, uv_file file) { return StreamOf(handle).Adopt(file); }
int uv_tcp_nodelay(uv_tcp_t* /*handle*/, int /*enable*/) { return 0; }
// A machine has one address.
int uv_tcp_bind(uv_tcp_t* /*handle*/, const sockaddr* /*addr*/, unsigned /*flags*/) { return 0; }

int uv_fileno(const uv_handle_t* handle, uv_os_fd_t* fd) {
  *fd = StreamOf(handle).file;
  return *fd < 0 ? UV_EBADF : 0;
}

int uv_tcp_getsockname(const uv_tcp_t* handle, sockaddr* name, int* /*namelen*/) {
  return sim::PutAddress(StreamOf(handle).socket->local(), name);
}

int uv_tcp_getpeername(const uv_tcp_t* handle, sockaddr* name, int* /*namelen*/) {
  const sim::TcpSocket& socket = *StreamOf(handle).socket;
  return socket.error() != 0 ? UV_ENOTCONN : sim::PutAddress(socket.remote(), name);
}

int uv_listen(uv_stream_t* stream, int /*backlog*/, uv_connection_cb cb) {
  StreamOf(stream).on_connection = cb;
  StreamOf(stream).socket->Listen();
  return 0;
}

int uv_accept(uv_stream_t* server, uv_stream_t* client) {
  return StreamOf(client).Adopt(accept4(StreamOf(server).file, nullptr, nullptr, 0));
}

int uv_tcp_connect(uv_connect_t* req, uv_tcp_t* handle, const sockaddr* addr, uv_connect_cb cb) {
  auto& own = StreamOf(handle);
  if (own.Adopt(socket(addr->sa_family, SOCK_STREAM, 0)) != 0) return UV_EAFNOSUPPORT;
  const auto& target = *reinterpret_cast<const sockaddr_in*>(addr);
  req->cb = cb;
  own.connect = req;
  own.socket->Connect({ntohl(target.sin_addr.s_addr), ntohs(target.sin_port)});
  return 0;
}

int uv_read_start(uv_stream_t* stream, uv_alloc_cb alloc_cb, uv_read_cb read_cb) {
  if (stream->read_cb != nullptr) return UV_EALREADY;
  stream->alloc_cb = alloc_cb;
  stream->read_cb = read_cb;
  if (StreamOf(stream).socket->readable()) StreamOf(stream).MarkReady();
  return 0;
}

int uv_read_stop(uv_stream_t* stream) {
  stream->read_cb = nullptr;
  return 0;
}

int uv_write(uv_write_t* req, uv_stream_t* handle, const uv_buf_t bufs[], unsigned nbufs,
             uv_write_cb cb) {
  assert(nbufs == 1);
  req->cb = cb;
  handle->write_queue_size += bufs->len;
  StreamOf(handle).writes.emplace_back(req, std::string_view(bufs->base, bufs->len));
  StreamOf(handle).Flush();
  return 0;
}

int uv_try_write(uv_stream_t* handle, const uv_buf_t bufs[], unsigned nbufs) {
  assert(nbufs == 1);
  if (handle->write_queue_size != 0) return UV_EAGAIN;
  return static_cast<int>(StreamOf(handle).socket->Send({bufs->base, bufs->len}));
}

int uv_shutdown(uv_shutdown_t* req, uv_stream_t* handle, uv_shutdown_cb cb) {
  if (StreamOf(handle).shutdown != nullptr) return UV_ENOTCONN;
  req->cb = cb;
  StreamOf(handle).shutdown = req;
  StreamOf(handle).Flush();
  return 0;
}
