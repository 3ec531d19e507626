// Two Unix streams that are connected to each other.
#pragma once

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <optional>
#include <utility>

#include "server/platform/io/stream.h"

namespace server {

inline Stream AdoptUnixSocket(EventLoop& loop, int descriptor) {
  auto pipe = MakeHandle<uv_pipe_t>(
      [&loop](uv_pipe_t* raw) { return uv_pipe_init(loop.raw(), raw, 0); }, nullptr);
  if (!pipe || uv_pipe_open(pipe.get(), descriptor) != 0) {
    close(descriptor);
    return nullptr;
  }
  return Stream(reinterpret_cast<uv_stream_t*>(pipe.release()));
}

// Returns nullopt if the system refuses.
inline std::optional<std::pair<Stream, Stream>> MakeStreamPair(EventLoop& loop) {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) != 0) {
    return std::nullopt;
  }
  Stream first = AdoptUnixSocket(loop, ends[0]);
  Stream second = AdoptUnixSocket(loop, ends[1]);
  if (!first || !second) return std::nullopt;
  return std::pair(std::move(first), std::move(second));
}

}  // namespace server
