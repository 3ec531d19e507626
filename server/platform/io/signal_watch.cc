#include "server/platform/io/signal_watch.h"

#include <utility>

namespace server {

SignalWatch::SignalWatch(EventLoop& loop, int signal, std::function<void()> on_signal)
    : on_signal_(std::move(on_signal)),
      handle_(MakeHandle<uv_signal_t>(
          [&loop](uv_signal_t* raw) { return uv_signal_init(loop.raw(), raw); }, this)) {
  const auto deliver = [](uv_signal_t* raw, int) {
    static_cast<SignalWatch*>(raw->data)->on_signal_();
  };
  uv_signal_start(handle_.get(), deliver, signal);
}

}  // namespace server
