// Runs a function on a stack of its own, so that it can wait while its thread does other work.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

namespace server {

class Fiber {
 public:
  // Returns null if there is no memory for the stack. `body` starts in the first Resume.
  static std::unique_ptr<Fiber> Create(std::function<void()> body);
  // Objects on the stack of a body that has not ended are not destroyed.
  ~Fiber();
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  void Resume();   // Returns when the body calls Suspend, or ends.
  void Suspend();  // Only the body may call it.
  bool ended() const { return ended_; }

 private:
  struct Contexts;

  Fiber(std::function<void()> body, void* stack);

  const std::function<void()> body_;
  void* const stack_;
  const std::unique_ptr<Contexts> contexts_;
  bool ended_ = false;
};

}  // namespace server
