// A libuv loop. It must outlive its timers, sockets and mailbox.
#pragma once

#include <uv.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <span>
#include <vector>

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
  void Stop();

  // A monotonic time that is read once per iteration.
  uint64_t now_ms() const { return uv_now(&loop_); }
  // The time in which it has not waited for events. Any thread may call it.
  uint64_t busy_ms() const { return busy_ms_.load(std::memory_order_relaxed); }
  // All sockets of the loop read into this buffer.
  std::span<char> read_buffer() { return read_buffer_; }
  SetupQueue& setups() { return setups_; }
  uv_loop_t* raw() { return &loop_; }  // For this folder only.

 private:
  void EndIteration();

  uv_loop_t loop_{};
  std::vector<char> read_buffer_;
  SetupQueue setups_;
  std::function<bool()> end_iteration_;
  Handle<uv_prepare_t> before_sleep_;
  Handle<uv_idle_t> stay_awake_;
  Handle<uv_check_t> after_sleep_;
  bool awake_ = false;
  uint64_t woke_ms_ = 0;
  std::atomic<uint64_t> busy_ms_ = 0;
};

}  // namespace server
