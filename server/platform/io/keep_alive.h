// TCP keepalive, with the probes that Redis sends (anet.c, anetKeepAlive).
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>

namespace server {

// Sends the first probe after `seconds` of silence. The connection is closed after three unanswered
// probes, which take `seconds` again. Returns false if the system refuses an option.
inline bool KeepAlive(int socket, int seconds) {
  constexpr int kProbes = 3;
  constexpr int kSecondsMax = 32767;  // Linux refuses more.
  seconds = std::min(seconds, kSecondsMax);
  const int every = std::max(seconds / kProbes, 1);
  const int on = 1;
  const auto set = [socket](int level, int option, const int& value) {
    return setsockopt(socket, level, option, &value, sizeof value) == 0;
  };
  return set(SOL_SOCKET, SO_KEEPALIVE, on) && set(IPPROTO_TCP, TCP_KEEPIDLE, seconds) &&
         set(IPPROTO_TCP, TCP_KEEPINTVL, every) && set(IPPROTO_TCP, TCP_KEEPCNT, kProbes);
}

}  // namespace server
