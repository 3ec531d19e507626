// What a file descriptor of a simulated process refers to.
#pragma once

#include <functional>

namespace sim {

class Descriptor {
 public:
  virtual ~Descriptor() = default;
  virtual void Close() {}

  // Called when it may have become readable or writable.
  std::function<void()> on_ready;
  std::function<void()> on_polled;  // The same for a poll handle, which may be of another loop.

 protected:
  void Notify() const {
    if (const auto callback = on_ready) callback();  // The callback may replace itself.
    if (on_polled) on_polled();
  }
};

}  // namespace sim
