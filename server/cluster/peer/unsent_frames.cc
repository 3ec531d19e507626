#include "server/cluster/peer/unsent_frames.h"

#include <cassert>
#include <iterator>
#include <utility>

namespace server {
namespace {

constexpr size_t kOverheadBytes = 128;

}  // namespace

void UnsentFrames::Keep(raft::NodeId to, const raft::FrameHeader& header, std::string payload,
                        uint64_t now_ms) {
  const size_t bytes = payload.size() + kOverheadBytes;
  if (bytes_ + bytes > kBytesMax) return;
  bytes_ += bytes;
  frames_[to].push_back({header, std::move(payload), now_ms});
}

void UnsentFrames::SendAll(const Send& send, uint64_t now_ms) {
  for (auto at = frames_.begin(); at != frames_.end();) {
    std::deque<Frame>& frames = at->second;
    while (!frames.empty()) {
      const Frame& frame = frames.front();
      const bool is_late = now_ms - frame.since_ms > kKeptMs;
      if (!is_late && !send(at->first, frame.header, frame.payload)) break;
      assert(bytes_ >= frame.payload.size() + kOverheadBytes);
      bytes_ -= frame.payload.size() + kOverheadBytes;
      frames.pop_front();
    }
    at = frames.empty() ? frames_.erase(at) : std::next(at);
  }
}

}  // namespace server
