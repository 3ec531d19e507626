// The size of a TCP socket's receive buffer, as the kernel counts it: payload and overhead.
#pragma once

#include <sys/socket.h>

#include <cstddef>

namespace server {

inline size_t ReceiveBufferOf(int socket) {
  int bytes = 0;
  socklen_t size = sizeof bytes;
  (void)getsockopt(socket, SOL_SOCKET, SO_RCVBUF, &bytes, &size);
  return static_cast<size_t>(bytes);
}

// The kernel then stops tuning it.
inline void FixReceiveBuffer(int socket, size_t bytes) {
  const auto half = static_cast<int>(bytes / 2);  // Linux doubles it.
  (void)setsockopt(socket, SOL_SOCKET, SO_RCVBUF, &half, sizeof half);
}

// Lets the kernel tune it again, from its present size. Returns false before Linux 5.14.
inline bool TuneReceiveBuffer(int socket) {
  constexpr int kBufferLock = 72;  // SO_BUF_LOCK
  const int none = 0;
  return setsockopt(socket, SOL_SOCKET, kBufferLock, &none, sizeof none) == 0;
}

}  // namespace server
