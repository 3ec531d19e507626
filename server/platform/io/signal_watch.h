// Delivers a signal as an event of a loop. Destroying it restores the default action.
#pragma once

#include <functional>

#include "server/platform/io/event_loop.h"

namespace server {

class SignalWatch {
 public:
  SignalWatch(EventLoop& loop, int signal, std::function<void()> on_signal);
  SignalWatch(const SignalWatch&) = delete;
  SignalWatch& operator=(const SignalWatch&) = delete;

 private:
  const std::function<void()> on_signal_;
  const Handle<uv_signal_t> handle_;
};

}  // namespace server
