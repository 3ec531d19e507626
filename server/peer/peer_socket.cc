#include "server/peer/peer_socket.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <cstddef>

namespace server {
namespace {

// Close a connection whose bytes stay unacknowledged this long. Otherwise writes to a vanished peer
// would succeed for minutes.
constexpr int kUserTimeoutMs = 5000;
constexpr int kUnsentBytesMax = 128 << 10;
// TCP's own minimum of 200 ms is most of an election timeout. Delayed acknowledgements take 40 ms.
constexpr int kRetransmitMinUs = 50'000;
constexpr int kRetransmitMaxMs = 1000;
// The C library's headers lack these two options of Linux 6.15.
constexpr int kTcpRtoMaxMs = 44;
constexpr int kTcpRtoMinUs = 45;

// The C library's tcp_info lacks these fields of Linux 4.1.
struct LongTcpInfo {
  tcp_info usual;
  uint64_t pacing_rate;
  uint64_t pacing_rate_max;
  uint64_t acked_bytes;
};
static_assert(offsetof(LongTcpInfo, acked_bytes) == 120);

void SetTcpOption(int file, int option, int value) {
  (void)setsockopt(file, IPPROTO_TCP, option, &value, sizeof value);
}

}  // namespace

void SetPeerOptions(int file) {
  SetTcpOption(file, TCP_USER_TIMEOUT, kUserTimeoutMs);
  // Urgent frames cannot overtake bytes that the kernel already holds.
  SetTcpOption(file, TCP_NOTSENT_LOWAT, kUnsentBytesMax);
  // With little traffic, the first retransmissions do not back off exponentially.
  SetTcpOption(file, TCP_THIN_LINEAR_TIMEOUTS, 1);
  SetTcpOption(file, kTcpRtoMinUs, kRetransmitMinUs);
  SetTcpOption(file, kTcpRtoMaxMs, kRetransmitMaxMs);
}

uint64_t AckWatch::SilentMs(int file, uint64_t now_ms) {
  LongTcpInfo info{};
  socklen_t size = sizeof info;
  if (getsockopt(file, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return 0;
  const bool waits = info.usual.tcpi_unacked > 0;
  const bool moves = info.acked_bytes != acked_bytes_;
  acked_bytes_ = info.acked_bytes;
  if (!waits) {
    since_ms_ = 0;
  } else if (moves || since_ms_ == 0) {
    since_ms_ = now_ms;
  }
  if (since_ms_ == 0) return 0;
  const uint64_t silent_ms = now_ms - since_ms_;
  // Two round trips are a normal wait.
  const uint64_t normal_ms = 2 * uint64_t{info.usual.tcpi_rtt} / 1000;
  return silent_ms > normal_ms ? silent_ms - normal_ms : 0;
}

size_t UnacknowledgedBytes(int file) {
  int bytes = 0;
  return ioctl(file, SIOCOUTQ, &bytes) == 0 && bytes > 0 ? static_cast<size_t>(bytes) : 0;
}

}  // namespace server
