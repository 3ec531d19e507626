// The state behind the simulator's libuv. The program defines libuv's functions itself, so the
// linker takes only the pure ones, such as uv_strerror, from the library.
#pragma once

#include <uv.h>

#include <functional>
#include <map>
#include <vector>

#include "tests/simulation/machine/machine.h"

namespace sim {

class UvHandle;

class UvLoop final : public Descriptor {
 public:
  using TimerKey = std::pair<uint64_t, uint64_t>;  // The time, and the order of starting.

  static UvLoop& Of(const uv_loop_t* raw) { return *static_cast<UvLoop*>(raw->data); }

  void Iterate(bool may_wait);  // With libuv's order of phases.
  void Wait(int timeout_ms);
  int TimeoutMs() const;
  void UpdateTime() { now_ms = machine.clock().monotonic_ms(); }

  Machine& machine = Machine::current();
  Thread* waiting_thread = nullptr;
  int file = -1;
  uint64_t now_ms = 0;
  size_t handles = 0;
  bool stopped = false;
  bool idling = false;
  UvHandle* prepare = nullptr;
  UvHandle* check = nullptr;
  std::map<TimerKey, UvHandle*> timers;
  uint64_t timers_started = 0;
  std::vector<UvHandle*> ready;
  std::vector<std::function<void()>> pending;  // The callbacks of requests.
  std::vector<UvHandle*> closing;

 private:
  void RunPending();

  std::vector<UvHandle*> dispatched_;
};

class UvHandle {
 public:
  // It deletes itself after uv_close.
  UvHandle(uv_loop_t* raw_loop, void* raw_handle, uv_handle_type type);
  virtual ~UvHandle() { --loop.handles; }

  template <typename Kind = UvHandle>
  static Kind& Of(const void* raw) {
    void* const own = static_cast<const uv_handle_t*>(raw)->u.reserved[0];
    return *static_cast<Kind*>(static_cast<UvHandle*>(own));
  }

  void MarkReady();  // The loop will call `on_event`. Any thread or event may call it.

  UvLoop& loop;
  uv_handle_t* const raw;
  std::function<void()> on_event;
  std::function<void()> stop = [] {};
  uv_close_cb on_closed = nullptr;
  bool is_ready = false;
  bool is_closing = false;
};

}  // namespace sim
