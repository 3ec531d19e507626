// What connections between nodes ask of TCP, and how it fares with them.
#pragma once

#include <cstddef>
#include <cstdint>

namespace server {

// For both ends. Options that the kernel does not know are left out.
void SetPeerOptions(int file);

// Finds out that a connection says nothing, though it has something to say. After lost packets or a
// cut, TCP waits longer before each retransmission, for seconds in the end, also if the network has
// been well again for long.
class AckWatch {
 public:
  // To be called several times within the time that matters. For how long no byte has been
  // acknowledged while some were on their way; 0: all is well.
  uint64_t SilentMs(int file, uint64_t now_ms);

 private:
  uint64_t acked_bytes_ = 0;
  uint64_t since_ms_ = 0;  // 0: nothing was on its way.
};

// Bytes that the peer's kernel has not acknowledged, sent or not.
size_t UnacknowledgedBytes(int file);

}  // namespace server
