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
  // `slow_ms` is the time of a SlowClock. The results are only as precise as the interval between
  // calls.
  void Update(int file, uint64_t now_ms, uint64_t slow_ms);

  // How long bytes have been in flight without any acknowledgement, or 0.
  uint64_t silent_ms() const { return silent_ms_; }
  // The peer has taken no byte for 5 s of the slow clock. It has vanished, or does not read.
  bool stuck() const { return stuck_; }
  // The bytes that were acknowledged between the last two calls.
  uint64_t moved_bytes() const { return moved_bytes_; }

 private:
  uint64_t acked_bytes_ = 0;
  uint64_t moved_bytes_ = 0;
  uint64_t since_ms_ = 0;  // 0 if no bytes were in flight.
  uint64_t silent_ms_ = 0;
  uint64_t blocked_since_slow_ms_ = 0;  // 0 if no bytes were in flight or unsent.
  bool stuck_ = false;
};

// Bytes that the peer's kernel has not acknowledged, sent or not.
size_t UnacknowledgedBytes(int file);

}  // namespace server
