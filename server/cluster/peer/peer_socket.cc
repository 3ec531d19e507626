#include "server/cluster/peer/peer_socket.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <cstddef>
#include <utility>

#include "server/cluster/peer/busy_marks.h"

namespace server {
namespace {

// Close a connection whose bytes stay unacknowledged this long. Otherwise writes to a vanished peer
// would succeed for minutes.
constexpr uint64_t kStuckMs = 5000;
// Only a backstop. The kernel would also close a connection whose peer is too busy to read.
constexpr int kUserTimeoutMs = kStuckMs * SlowClock::kSlowdown;
constexpr int kUnsentBytesMax = 128 << 10;
// TCP's own minimum of 200 ms is most of an election timeout. Delayed acknowledgements take 40 ms.
constexpr int kRetransmitMinUs = 50'000;
constexpr int kRetransmitMaxMs = 1000;
// The C library's headers lack these two options of Linux 6.15.
constexpr int kTcpRtoMaxMs = 44;
constexpr int kTcpRtoMinUs = 45;

// The C library's tcp_info lacks these fields of Linux 4.6.
struct LongTcpInfo {
  tcp_info usual;
  uint64_t pacing_rate;
  uint64_t pacing_rate_max;
  uint64_t acked_bytes;
  uint64_t received_bytes;
  uint32_t segments_out;
  uint32_t segments_in;
  uint32_t unsent_bytes;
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

void AckWatch::Update(int file, uint64_t now_ms, uint64_t slow_ms) {
  LongTcpInfo info{};
  socklen_t size = sizeof info;
  if (getsockopt(file, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) {
    *this = {};
    return;
  }
  moved_bytes_ = info.acked_bytes - std::exchange(acked_bytes_, info.acked_bytes);
  // Returns how long `waits` has held without an acknowledgement.
  const auto measure = [this](bool waits, uint64_t& since_ms, uint64_t clock_ms) -> uint64_t {
    if (!waits || moved_bytes_ != 0 || since_ms == 0) since_ms = waits ? clock_ms : 0;
    return waits ? clock_ms - since_ms : 0;
  };
  const bool in_flight = info.usual.tcpi_unacked > 0;
  stuck_ = measure(in_flight || info.unsent_bytes > 0, blocked_since_slow_ms_, slow_ms) >= kStuckMs;
  const uint64_t silent_ms = measure(in_flight, since_ms_, now_ms);
  // Two round trips are a normal wait.
  const uint64_t normal_ms = 2 * uint64_t{info.usual.tcpi_rtt} / 1000;
  silent_ms_ = silent_ms > normal_ms ? silent_ms - normal_ms : 0;
}

size_t UnacknowledgedBytes(int file) {
  int bytes = 0;
  return ioctl(file, SIOCOUTQ, &bytes) == 0 && bytes > 0 ? static_cast<size_t>(bytes) : 0;
}

}  // namespace server
