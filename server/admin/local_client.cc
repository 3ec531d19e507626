#include "server/admin/local_client.h"

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cassert>
#include <utility>

#include "resp/writer.h"
#include "server/shard/shard.h"

namespace server {
namespace {

Handle<uv_pipe_t> Adopt(uv_loop_t* loop, int fd, void* data) {
  auto pipe =
      MakeHandle<uv_pipe_t>([loop](uv_pipe_t* raw) { return uv_pipe_init(loop, raw, 0); }, data);
  if (pipe && uv_pipe_open(pipe.get(), fd) == 0) return pipe;
  close(fd);
  return nullptr;
}

}  // namespace

// Bytes on their way through libuv.
struct LocalClient::Sending {
  uv_write_t request{};
  std::string bytes;
};

LocalClient::~LocalClient() = default;

std::unique_ptr<LocalClient> LocalClient::Connect(Shard& shard, const std::string& address) {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) != 0) {
    return nullptr;
  }
  std::unique_ptr<LocalClient> client(new LocalClient(shard));
  client->stream_ = Adopt(shard.loop().events().raw(), ends[0], client.get());
  Handle<uv_pipe_t> served = Adopt(shard.loop().events().raw(), ends[1], nullptr);
  if (!client->stream_ || !served) return nullptr;
  Handle<uv_stream_t> stream(reinterpret_cast<uv_stream_t*>(served.release()));
  if (!shard.ports().AcceptLocal(std::move(stream), address)) return nullptr;
  const int result = uv_read_start(
      reinterpret_cast<uv_stream_t*>(client->stream_.get()),
      [](uv_handle_t* handle, size_t, uv_buf_t* buffer) {
        auto* self = static_cast<LocalClient*>(handle->data);
        *buffer = BufferOf({self->shard_.loop().events().read_buffer().data(),
                            self->shard_.loop().events().read_buffer().size()});
      },
      [](uv_stream_t* from, ssize_t size, const uv_buf_t* buffer) {
        static_cast<LocalClient*>(from->data)->OnRead(size, buffer->base);
      });
  return result == 0 ? std::move(client) : nullptr;
}

void LocalClient::Call(const std::vector<std::string>& command, Done done) {
  assert(connected() && !busy());
  done_ = std::move(done);
  auto sending = std::make_unique<Sending>();
  resp::Writer writer(sending->bytes, 2);
  writer.Array(command.size());
  for (const std::string& word : command) writer.Bulk(word);
  sending->request.data = sending.get();
  const uv_buf_t buffer = BufferOf(sending->bytes);
  auto* stream = reinterpret_cast<uv_stream_t*>(stream_.get());
  const int result = uv_write(&sending->request, stream, &buffer, 1, [](uv_write_t* request, int) {
    // What cannot be sent shows when the other end closes.
    const std::unique_ptr<Sending> own(static_cast<Sending*>(request->data));
  });
  if (result != 0) return Lose();
  sending.release();  // The callback takes it back: libuv calls it exactly once.
}

void LocalClient::OnRead(ssize_t size, const char* bytes) {
  if (size == 0) return;
  if (size < 0) return Lose();
  reader_.Feed({bytes, static_cast<size_t>(size)});
  if (reader_.broken()) return Lose();
  if (std::optional<http::Reply> reply = reader_.Next()) return Finish(std::move(reply));
  if (reader_.broken()) Lose();
}

void LocalClient::Lose() {
  stream_.reset();
  Finish(std::nullopt);
}

void LocalClient::Finish(std::optional<http::Reply> reply) {
  if (const Done done = std::exchange(done_, nullptr)) done(std::move(reply));
}

}  // namespace server
