// Gives the setup of new connections a bounded share of each event loop iteration.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <list>

namespace server {

// Each kind has its own share, so that a storm of TLS clients delays no peer and no plain client.
enum class SetupKind : uint8_t { kAccept, kClientHandshake, kPeerHandshake };

class SetupQueue {
 public:
  static constexpr uint64_t kShareNs = 1'000'000;

  bool HasTime(SetupKind kind) const {
    return lanes_[static_cast<size_t>(kind)].used_ns < kShareNs;
  }
  // Runs `step` at once if HasTime, and otherwise in a later iteration.
  void Run(SetupKind kind, std::function<void()> step);
  // Renews the shares and runs waiting steps. Returns true if the loop must not sleep.
  bool NextIteration() { return is_used_ && RunWaiting(); }

 private:
  struct Lane {
    void RunWaiting();

    uint64_t used_ns = 0;
    std::list<std::function<void()>> waiting;
  };

  bool RunWaiting();

  std::array<Lane, 3> lanes_;
  bool is_used_ = false;
};

}  // namespace server
