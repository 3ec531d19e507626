#include "server/platform/io/watchdog.h"

#include <sys/timerfd.h>
#include <unistd.h>

#include <utility>

namespace server {
namespace {

timespec TimespecOf(uint64_t ms) {
  return {.tv_sec = static_cast<time_t>(ms / 1000),
          .tv_nsec = static_cast<long>(ms % 1000 * 1'000'000)};
}

}  // namespace

Watchdog::Watchdog(EventLoop& loop, std::function<void()> on_late)
    : on_late_(std::move(on_late)),
      timer_(timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC)) {
  if (timer_ < 0) return;
  poll_ = MakeHandle<uv_poll_t>(
      [&](uv_poll_t* raw) { return uv_poll_init(loop.raw(), raw, timer_); }, this);
  if (!poll_) return;
  uv_poll_start(poll_.get(), UV_READABLE, [](uv_poll_t* handle, int, int) {
    const auto& self = *static_cast<Watchdog*>(handle->data);
    uint64_t periods = 0;  // The read fails if Feed has been called meanwhile.
    if (read(self.timer_, &periods, sizeof periods) > 0) self.on_late_();
  });
}

Watchdog::~Watchdog() {
  poll_.reset();
  if (timer_ >= 0) close(timer_);
}

void Watchdog::Feed(uint64_t period_ms) const {
  const itimerspec times{.it_interval = TimespecOf(period_ms),
                         .it_value = TimespecOf(2 * period_ms)};
  (void)timerfd_settime(timer_, 0, &times, nullptr);
}

}  // namespace server
