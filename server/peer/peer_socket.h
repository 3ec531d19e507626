// TCP options and TCP statistics for peer links.
#pragma once

#include <cstddef>
#include <cstdint>

namespace server {

// Both ends call this. Options that the kernel lacks are skipped.
void SetPeerOptions(int file);

// Detects a stalled connection. After packet loss or a network partition, TCP backs off for up to
// seconds between retransmissions, even if the network has long recovered.
class AckWatch {
 public:
  // Returns how long bytes have been in flight without any acknowledgement, or 0. The result is
  // only as precise as the interval between calls.
  uint64_t SilentMs(int file, uint64_t now_ms);

 private:
  uint64_t acked_bytes_ = 0;
  uint64_t since_ms_ = 0;  // 0 if no bytes were in flight.
};

// Bytes that the peer's kernel has not acknowledged, sent or not.
size_t UnacknowledgedBytes(int file);

}  // namespace server
