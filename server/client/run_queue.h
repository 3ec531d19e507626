// Shares a thread's time among its sessions, so that timers and peers are served under overload.
//
// Commands run as they arrive until they have used the time of the event loop iteration. Sessions
// then wait here, and the one that has run least goes first: start-time fair queuing. A light
// client thus overtakes the greedy ones.
//
// A single command is never interrupted. Calls from other threads and nodes do not wait here, and
// only the flow control of their sessions bounds them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

namespace server {

class RunQueue {
 public:
  // For arriving commands, and once more for the queue.
  static constexpr int64_t kIterationNs = 2'000'000;
  static constexpr int64_t kSliceNs = 250'000;

  // What each session keeps.
  struct Share {
    int64_t virtual_ns = 0;
    bool queued = false;
  };

  // How long an arriving pipeline may run. Unless that is positive, its session must be queued.
  int64_t free_ns() const { return free_ns_; }
  void Spend(int64_t ns) { free_ns_ -= ns; }
  void BeginIteration() { free_ns_ = empty() ? kIterationNs : 0; }

  bool empty() const { return waiting_.empty(); }
  void Push(uint64_t connection, int64_t& virtual_ns) {
    virtual_ns = std::max(virtual_ns, virtual_ns_ - kCreditNs);
    waiting_.emplace(virtual_ns, connection);
  }
  uint64_t Pop() {
    const auto first = waiting_.extract(waiting_.begin());
    virtual_ns_ = std::max(virtual_ns_, first.key());
    return first.mapped();
  }
  // After a slice. The cost is capped, because a pause of the process is not the session's fault.
  void Charge(int64_t ns, int64_t& virtual_ns) {
    ns = std::clamp<int64_t>(ns, 1000, kCreditNs);
    virtual_ns += ns;
    // Otherwise a stream of new sessions would stay ahead of the old ones forever.
    virtual_ns_ += ns / (2 * std::ssize(waiting_) + 2);
  }

 private:
  static constexpr int64_t kCreditNs = 4 * kSliceNs;  // The lead of a session that has been idle.

  int64_t free_ns_ = kIterationNs;
  int64_t virtual_ns_ = kCreditNs;
  std::multimap<int64_t, uint64_t> waiting_;
};

}  // namespace server
