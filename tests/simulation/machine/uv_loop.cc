// libuv's loop, and all of its handles but streams.
#include "tests/simulation/machine/uv_loop.h"

#include <algorithm>
#include <climits>

#include "tests/simulation/machine/tcp_socket.h"

namespace sim {
namespace {

struct UvTimer final : UvHandle {
  using UvHandle::UvHandle;

  UvLoop::TimerKey key;
  uv_timer_cb callback = nullptr;
  uint64_t repeat_ms = 0;
};

struct UvPoll final : UvHandle {
  using UvHandle::UvHandle;

  Descriptor* descriptor = nullptr;
  bool is_active = false;
};

}  // namespace

void UvLoop::Iterate(bool may_wait) {
  UpdateTime();
  const TimerKey last_due(now_ms, timers_started);
  while (!timers.empty() && timers.begin()->first <= last_due) timers.begin()->second->on_event();
  RunPending();
  if (prepare != nullptr) prepare->on_event();

  Wait(may_wait ? TimeoutMs() : 0);
  UpdateTime();
  dispatched_.swap(ready);
  Random& random = machine.world().random;
  for (size_t i = 1; i < dispatched_.size(); ++i)
    std::swap(dispatched_[i], dispatched_[random.Below(i + 1)]);
  for (UvHandle* handle : dispatched_) {
    handle->is_ready = false;
    if (!handle->is_closing) handle->on_event();
  }
  dispatched_.clear();
  if (check != nullptr) check->on_event();

  const std::vector<UvHandle*> closed = std::exchange(closing, {});
  RunPending();  // A handle's requests end before it does.
  for (UvHandle* handle : closed) {
    handle->on_closed(handle->raw);
    delete handle;
  }
}

void UvLoop::RunPending() {
  for (const auto& callback : std::exchange(pending, {})) callback();
}

// Some time passes in any case, or a loop that always has work would stop the world.
void UvLoop::Wait(int timeout_ms) {
  Thread& thread = *Thread::current();
  thread.in_loop_callback = false;
  if (timeout_ms == 0 || !ready.empty()) {
    thread.Sleep(machine.SchedulingDelay());
  } else {
    const SimClock& clock = machine.clock();
    const Time until =
        timeout_ms < 0 ? kNever : clock.TrueTimeAt(clock.monotonic() + timeout_ms * kMillisecond);
    waiting_thread = &thread;
    while (ready.empty() && machine.world().now() < until) thread.Park(until);
    waiting_thread = nullptr;
  }
  thread.in_loop_callback = true;
}

int UvLoop::TimeoutMs() const {
  if (stopped || idling || !pending.empty() || !closing.empty()) return 0;
  if (timers.empty()) return -1;
  const uint64_t due_ms = std::max(timers.begin()->first.first, now_ms);
  return static_cast<int>(std::min<uint64_t>(due_ms - now_ms, INT_MAX));
}

UvHandle::UvHandle(uv_loop_t* raw_loop, void* raw_handle, uv_handle_type type)
    : loop(UvLoop::Of(raw_loop)), raw(static_cast<uv_handle_t*>(raw_handle)) {
  raw->loop = raw_loop;
  raw->type = type;
  raw->u.reserved[0] = this;
  ++loop.handles;
}

void UvHandle::MarkReady() {
  if (is_closing || std::exchange(is_ready, true)) return;
  loop.ready.push_back(this);
  if (loop.waiting_thread != nullptr) loop.waiting_thread->Wake(loop.machine.SchedulingDelay());
}

}  // namespace sim

using sim::Process;
using sim::UvHandle;
using sim::UvLoop;

int uv_loop_init(uv_loop_t* loop) {
  const auto own = std::make_shared<UvLoop>();
  own->file = Process::current()->Open(own);
  own->UpdateTime();
  loop->data = own.get();
  return 0;
}

int uv_loop_close(uv_loop_t* loop) {
  if (UvLoop::Of(loop).handles != 0) return UV_EBUSY;
  Process::current()->Close(UvLoop::Of(loop).file);
  return 0;
}

// A running loop of the server has a prepare handle. Without one, it only closes its handles.
int uv_run(uv_loop_t* loop, uv_run_mode mode) {
  UvLoop& own = UvLoop::Of(loop);
  sim::Thread::current()->in_loop_callback = true;
  if (mode == UV_RUN_NOWAIT) own.Iterate(/*may_wait=*/false);
  while (mode == UV_RUN_DEFAULT && !own.stopped && (own.prepare || !own.closing.empty()))
    own.Iterate(/*may_wait=*/true);
  own.stopped = false;
  return 0;
}

void uv_stop(uv_loop_t* loop) { UvLoop::Of(loop).stopped = true; }
uint64_t uv_now(const uv_loop_t* loop) { return UvLoop::Of(loop).now_ms; }
void uv_update_time(uv_loop_t* loop) { UvLoop::Of(loop).UpdateTime(); }

void uv_close(uv_handle_t* handle, uv_close_cb close_cb) {
  UvHandle& own = UvHandle::Of(handle);
  own.is_closing = true;
  own.on_closed = close_cb;
  own.stop();
  std::erase(own.loop.ready, &own);
  own.loop.closing.push_back(&own);
}

int uv_timer_init(uv_loop_t* loop, uv_timer_t* handle) {
  auto* own = new sim::UvTimer(loop, handle, UV_TIMER);
  own->stop = [own] { own->loop.timers.erase(own->key); };
  own->on_event = [own, handle] {
    own->stop();
    if (own->repeat_ms != 0) uv_timer_start(handle, own->callback, own->repeat_ms, own->repeat_ms);
    own->callback(handle);
  };
  return 0;
}

int uv_timer_start(uv_timer_t* handle, uv_timer_cb cb, uint64_t timeout, uint64_t repeat) {
  auto& own = UvHandle::Of<sim::UvTimer>(handle);
  own.stop();
  own.callback = cb;
  own.repeat_ms = repeat;
  own.key = {own.loop.now_ms + std::min<uint64_t>(timeout, INT64_MAX), ++own.loop.timers_started};
  own.loop.timers.emplace(own.key, &own);
  return 0;
}

int uv_timer_stop(uv_timer_t* handle) {
  UvHandle::Of(handle).stop();
  return 0;
}

int uv_prepare_init(uv_loop_t* loop, uv_prepare_t* prepare) {
  auto* own = new UvHandle(loop, prepare, UV_PREPARE);
  own->stop = [own] { own->loop.prepare = nullptr; };
  return 0;
}

int uv_prepare_start(uv_prepare_t* prepare, uv_prepare_cb cb) {
  UvHandle& own = UvHandle::Of(prepare);
  own.on_event = [prepare, cb] { cb(prepare); };
  own.loop.prepare = &own;
  return 0;
}

int uv_check_init(uv_loop_t* loop, uv_check_t* check) {
  auto* own = new UvHandle(loop, check, UV_CHECK);
  own->stop = [own] { own->loop.check = nullptr; };
  return 0;
}

int uv_check_start(uv_check_t* check, uv_check_cb cb) {
  UvHandle& own = UvHandle::Of(check);
  own.on_event = [check, cb] { cb(check); };
  own.loop.check = &own;
  return 0;
}

int uv_idle_init(uv_loop_t* loop, uv_idle_t* idle) {
  (new UvHandle(loop, idle, UV_IDLE))->stop = [idle] { uv_idle_stop(idle); };
  return 0;
}

// The server's callback is empty.
int uv_idle_start(uv_idle_t* idle, uv_idle_cb /*cb*/) {
  UvHandle::Of(idle).loop.idling = true;
  return 0;
}

int uv_idle_stop(uv_idle_t* idle) {
  UvHandle::Of(idle).loop.idling = false;
  return 0;
}

int uv_async_init(uv_loop_t* loop, uv_async_t* async, uv_async_cb async_cb) {
  (new UvHandle(loop, async, UV_ASYNC))->on_event = [async, async_cb] { async_cb(async); };
  return 0;
}

int uv_async_send(uv_async_t* async) {
  UvHandle::Of(async).MarkReady();
  return 0;
}

int uv_signal_init(uv_loop_t* loop, uv_signal_t* handle) {
  (new UvHandle(loop, handle, UV_SIGNAL))->stop = [handle] {
    Process::current()->signal_handlers.erase(handle->signum);
  };
  return 0;
}

int uv_signal_start(uv_signal_t* handle, uv_signal_cb signal_cb, int signum) {
  UvHandle& own = UvHandle::Of(handle);
  handle->signum = signum;
  own.on_event = [handle, signal_cb] { signal_cb(handle, handle->signum); };
  Process::current()->signal_handlers[signum] = [&own] { own.MarkReady(); };
  return 0;
}

int uv_poll_init(uv_loop_t* loop, uv_poll_t* handle, int fd) {
  auto* own = new sim::UvPoll(loop, handle, UV_POLL);
  own->descriptor = &Process::current()->Get<sim::Descriptor>(fd);
  own->stop = [handle] { uv_poll_stop(handle); };
  return 0;
}

int uv_poll_start(uv_poll_t* handle, int /*events*/, uv_poll_cb cb) {
  auto& own = UvHandle::Of<sim::UvPoll>(handle);
  const auto* socket = dynamic_cast<const sim::TcpSocket*>(own.descriptor);
  const auto has_input = [&own, socket] { return own.is_active && socket && socket->readable(); };
  own.is_active = true;
  own.on_event = [&own, handle, cb, has_input] {
    if (own.is_active) cb(handle, 0, UV_READABLE);
    if (has_input()) own.MarkReady();
  };
  own.descriptor->on_polled = [&own] { own.MarkReady(); };
  if (has_input()) own.MarkReady();
  return 0;
}

int uv_poll_stop(uv_poll_t* poll) {
  auto& own = UvHandle::Of<sim::UvPoll>(poll);
  if (std::exchange(own.is_active, false)) own.descriptor->on_polled = nullptr;
  return 0;
}
