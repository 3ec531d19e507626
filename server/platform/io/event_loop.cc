#include "server/platform/io/event_loop.h"

#include <poll.h>

#include <cassert>
#include <utility>

namespace server {
namespace {

// `timeout_ms` is a result of uv_backend_timeout.
uint64_t WakeMs(uint64_t now_ms, int timeout_ms) {
  return timeout_ms < 0 ? UINT64_MAX : now_ms + static_cast<uint64_t>(timeout_ms);
}

}  // namespace

EventLoop::EventLoop() : read_buffer_(64 << 10) {
  uv_loop_init(&loop_);
  before_sleep_ = MakeHandle<uv_prepare_t>(
      [this](uv_prepare_t* raw) { return uv_prepare_init(&loop_, raw); }, this);
  stay_awake_ =
      MakeHandle<uv_idle_t>([this](uv_idle_t* raw) { return uv_idle_init(&loop_, raw); }, this);
}

EventLoop::~EventLoop() {
  before_sleep_.reset();
  stay_awake_.reset();
  uv_run(&loop_, UV_RUN_DEFAULT);  // Handles are freed by their close callbacks.
  [[maybe_unused]] const int result = uv_loop_close(&loop_);
  assert(result == 0 && "a handle outlives its loop");
}

void EventLoop::Run(std::function<bool()> end_iteration) {
  end_iteration_ = std::move(end_iteration);
  uv_prepare_start(before_sleep_.get(), [](uv_prepare_t* handle) {
    static_cast<EventLoop*>(handle->data)->EndIteration();
  });
  uv_run(&loop_, UV_RUN_DEFAULT);
}

// The thread waits outside libuv, so a borrower may use timers and sockets.
void EventLoop::RunLending(const std::function<bool()>& end_iteration) {
  lends_ = true;
  do {
    uv_run(&loop_, UV_RUN_NOWAIT);
    const bool has_setups = setups_.NextIteration();
    if (!end_iteration() && !has_setups && !stopped_) WaitLending();
  } while (!stopped_);
}

void EventLoop::WaitLending() {
  uv_update_time(&loop_);
  const int timeout_ms = uv_backend_timeout(&loop_);  // Zero while epoll lacks a new descriptor.
  if (timeout_ms == 0) return;
  pollfd events{.fd = uv_backend_fd(&loop_), .events = POLLIN, .revents = 0};
  std::unique_lock lock(loan_);
  wake_ms_ = WakeMs(now_ms(), timeout_ms);
  lock.unlock();
  poll(&events, 1, timeout_ms);
  lock.lock();
  wake_ms_ = 0;
}

bool EventLoop::Borrow(base::FunctionRef<bool()> work) {
  const std::unique_lock lock(loan_, std::try_to_lock);
  if (!lock || wake_ms_ == 0) return false;
  uv_update_time(&loop_);
  // Borrowers must not keep taking the lock from a thread whose timers are due.
  if (now_ms() >= wake_ms_) return false;
  return !work() && !stopped_ && WakeMs(now_ms(), uv_backend_timeout(&loop_)) >= wake_ms_;
}

// Outside uv_run, libuv's flag would stay set and keep the destructor from closing the handles.
void EventLoop::Stop() {
  stopped_ = true;
  if (!lends_) uv_stop(&loop_);
}

void EventLoop::EndIteration() {
  const bool has_setups = setups_.NextIteration();
  const bool has_work = end_iteration_() || has_setups;
  if (has_work == std::exchange(awake_, has_work)) return;
  if (has_work) {
    uv_idle_start(stay_awake_.get(), [](uv_idle_t*) {});
  } else {
    uv_idle_stop(stay_awake_.get());
  }
}

}  // namespace server
