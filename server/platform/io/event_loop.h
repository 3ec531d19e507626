// A libuv loop. It must outlive its timers, sockets and mailbox.
#pragma once

#include <uv.h>

#include <cstdint>
#include <functional>
#include <mutex>
#include <span>
#include <vector>

#include "base/function_ref.h"
#include "server/platform/io/handle.h"
#include "server/platform/io/setup_queue.h"

namespace server {

class EventLoop {
 public:
  EventLoop();
  ~EventLoop();
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  // Runs until Stop. `end_iteration` is called before each wait for events. It returns true if it
  // has more work, and the loop then polls without sleeping.
  void Run(std::function<bool()> end_iteration);
  // The same, but other threads may Borrow the loop while it waits for events.
  void RunLending(const std::function<bool()>& end_iteration);
  void Stop();

  // Any thread may call it. If the loop is waiting, `work` runs in place of the loop's thread, and
  // returns true if it leaves something to do. Borrow returns false if the loop must be woken.
  [[nodiscard]] bool Borrow(base::FunctionRef<bool()> work);

  // A monotonic time that is read once per iteration.
  uint64_t now_ms() const { return uv_now(&loop_); }
  // All sockets of the loop read into this buffer.
  std::span<char> read_buffer() { return read_buffer_; }
  SetupQueue& setups() { return setups_; }
  uv_loop_t* raw() { return &loop_; }  // For this folder only.

 private:
  void EndIteration();
  void WaitLending();

  uv_loop_t loop_{};
  std::vector<char> read_buffer_;
  SetupQueue setups_;
  std::function<bool()> end_iteration_;
  Handle<uv_prepare_t> before_sleep_;
  Handle<uv_idle_t> stay_awake_;
  bool awake_ = false;
  bool lends_ = false;
  bool stopped_ = false;

  std::mutex loan_;       // A borrower holds it. It guards wake_ms_.
  uint64_t wake_ms_ = 0;  // When the waiting loop wakes by itself; 0 unless it waits.
};

}  // namespace server
