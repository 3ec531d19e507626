// A timer of an event loop. Destroying it cancels it.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "server/platform/io/event_loop.h"

namespace server {

class Timer {
 public:
  Timer(EventLoop& loop, std::function<void()> on_due)
      : on_due_(std::move(on_due)),
        handle_(MakeHandle<uv_timer_t>(
            [&loop](uv_timer_t* raw) { return uv_timer_init(loop.raw(), raw); }, this)) {}
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

  // Each replaces the previous schedule.
  void After(uint64_t delay_ms) { uv_timer_start(handle_.get(), OnDue, delay_ms, 0); }
  void Every(uint64_t interval_ms) {
    uv_timer_start(handle_.get(), OnDue, interval_ms, interval_ms);
  }
  void Stop() { uv_timer_stop(handle_.get()); }

 private:
  static void OnDue(uv_timer_t* handle) { static_cast<Timer*>(handle->data)->on_due_(); }

  const std::function<void()> on_due_;
  const Handle<uv_timer_t> handle_;
};

}  // namespace server
