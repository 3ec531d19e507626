// Owns a libuv handle, which lives until its close callback has run. No other code calls uv_close.
#pragma once

#include <uv.h>

#include <memory>
#include <string_view>

namespace server {

template <typename T>
struct HandleCloser {
  void operator()(T* handle) const {
    uv_close(reinterpret_cast<uv_handle_t*>(handle),
             [](uv_handle_t* closed) { delete reinterpret_cast<T*>(closed); });
  }
};

// A stream is a TCP or a pipe handle, and must be freed as that type.
template <>
struct HandleCloser<uv_stream_t> {
  void operator()(uv_stream_t* handle) const {
    uv_close(reinterpret_cast<uv_handle_t*>(handle), [](uv_handle_t* closed) {
      if (closed->type == UV_NAMED_PIPE) {
        delete reinterpret_cast<uv_pipe_t*>(closed);
      } else {
        delete reinterpret_cast<uv_tcp_t*>(closed);
      }
    });
  }
};

// Only an initialised handle can be closed, so create it with MakeHandle.
template <typename T>
using Handle = std::unique_ptr<T, HandleCloser<T>>;

// Replaces uv_buf_init, which truncates the size to 32 bits. The result does not own the bytes.
inline uv_buf_t BufferOf(std::string_view bytes) {
  uv_buf_t buffer{};
  buffer.base = const_cast<char*>(bytes.data());
  buffer.len = bytes.size();
  return buffer;
}

// `init(raw)` returns libuv's result; on failure the handle is freed and null returned.
template <typename T, typename Init>
Handle<T> MakeHandle(Init init, void* data) {
  auto raw = std::make_unique<T>();
  if (init(raw.get()) != 0) return nullptr;
  raw->data = data;
  return Handle<T>(raw.release());
}

}  // namespace server
