#include "server/platform/io/event_loop.h"

#include <cassert>
#include <utility>

namespace server {

EventLoop::EventLoop() : read_buffer_(64 << 10) {
  uv_loop_init(&loop_);
  before_sleep_ = MakeHandle<uv_prepare_t>(
      [this](uv_prepare_t* raw) { return uv_prepare_init(&loop_, raw); }, this);
  stay_awake_ =
      MakeHandle<uv_idle_t>([this](uv_idle_t* raw) { return uv_idle_init(&loop_, raw); }, this);
  after_sleep_ =
      MakeHandle<uv_check_t>([this](uv_check_t* raw) { return uv_check_init(&loop_, raw); }, this);
}

EventLoop::~EventLoop() {
  before_sleep_.reset();
  stay_awake_.reset();
  after_sleep_.reset();
  uv_run(&loop_, UV_RUN_DEFAULT);  // Handles are freed by their close callbacks.
  [[maybe_unused]] const int result = uv_loop_close(&loop_);
  assert(result == 0 && "a handle outlives its loop");
}

void EventLoop::Run(std::function<bool()> end_iteration) {
  end_iteration_ = std::move(end_iteration);
  uv_prepare_start(before_sleep_.get(), [](uv_prepare_t* handle) {
    static_cast<EventLoop*>(handle->data)->EndIteration();
  });
  // libuv has read its clock when the wait ended, before the events were handled.
  uv_check_start(after_sleep_.get(), [](uv_check_t* handle) {
    static_cast<EventLoop*>(handle->data)->woke_ms_ = uv_now(handle->loop);
  });
  uv_update_time(&loop_);
  woke_ms_ = now_ms();
  uv_run(&loop_, UV_RUN_DEFAULT);
}

void EventLoop::Stop() { uv_stop(&loop_); }

void EventLoop::EndIteration() {
  const bool has_setups = setups_.NextIteration();
  const bool has_work = end_iteration_() || has_setups;
  // An iteration is much shorter than the clock's step, but the sum is right on average.
  uv_update_time(&loop_);
  busy_ms_.store(busy_ms() + now_ms() - woke_ms_, std::memory_order_relaxed);
  if (has_work == std::exchange(awake_, has_work)) return;
  if (has_work) {
    uv_idle_start(stay_awake_.get(), [](uv_idle_t*) {});
  } else {
    uv_idle_stop(stay_awake_.get());
  }
}

}  // namespace server
