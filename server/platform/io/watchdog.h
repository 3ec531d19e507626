// A timer that another thread keeps postponing. Its loop is not woken while that thread is on time.
#pragma once

#include <cstdint>
#include <functional>

#include "server/platform/io/event_loop.h"

namespace server {

class Watchdog {
 public:
  Watchdog(EventLoop& loop, std::function<void()> on_late);
  ~Watchdog();
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;

  // False if the system has refused the timer.
  bool valid() const { return poll_ != nullptr; }
  // Any thread may call it. Without another call, `on_late` runs after two periods, and then once
  // in each period. A period of 0 stops the timer.
  void Feed(uint64_t period_ms) const;

 private:
  const std::function<void()> on_late_;
  const int timer_;
  Handle<uv_poll_t> poll_;
};

}  // namespace server
