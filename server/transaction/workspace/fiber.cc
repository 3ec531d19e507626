// Boost.Context switches the stacks. Its class `fiber` does not fit: it throws an exception through
// an unfinished body, and its fast variant does not inform the sanitizers. So this file uses the
// two functions beneath that class.
#include "server/transaction/workspace/fiber.h"

#include <sys/mman.h>

#include <boost/context/detail/fcontext.hpp>
#include <cassert>
#include <utility>

// Sanitizers must be told of each change of stacks. Without them these weak symbols are null.
// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" {
[[gnu::weak]] void __sanitizer_start_switch_fiber(void** saved, const void* bottom, size_t size);
[[gnu::weak]] void __sanitizer_finish_switch_fiber(void* saved, const void** bottom, size_t* size);
[[gnu::weak]] void __asan_unpoison_memory_region(const volatile void* begin, size_t size);
[[gnu::weak]] void* __tsan_get_current_fiber();
[[gnu::weak]] void* __tsan_create_fiber(unsigned flags);
[[gnu::weak]] void __tsan_destroy_fiber(void* fiber);
[[gnu::weak]] void __tsan_switch_to_fiber(void* fiber, unsigned flags);
}
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

namespace server {

namespace fcontext = boost::context::detail;

struct FiberContext {
  fcontext::fcontext_t registers = nullptr;
  // For the sanitizers.
  const void* bottom = nullptr;
  size_t size = 0;
  void* saved = nullptr;
  void* thread = nullptr;
};

namespace {

constexpr size_t kStackBytes = 8 << 20;  // As a thread has. Only the pages in use take memory.
constexpr size_t kGuardBytes = 64 << 10;

void OnArrived(FiberContext& here, FiberContext& from, fcontext::transfer_t transfer) {
  from.registers = transfer.fctx;
  if (__sanitizer_finish_switch_fiber != nullptr)
    __sanitizer_finish_switch_fiber(here.saved, &from.bottom, &from.size);
}

void Switch(Fiber* fiber, FiberContext& from, FiberContext& to, bool returns = true) {
  if (__sanitizer_start_switch_fiber != nullptr)
    __sanitizer_start_switch_fiber(returns ? &from.saved : nullptr, to.bottom, to.size);
  if (__tsan_switch_to_fiber != nullptr) {
    from.thread = __tsan_get_current_fiber();
    __tsan_switch_to_fiber(to.thread, /*flags=*/0);
  }
  OnArrived(from, to, fcontext::jump_fcontext(to.registers, fiber));
}

}  // namespace

struct Fiber::Contexts {
  FiberContext caller;
  FiberContext body;
};

std::unique_ptr<Fiber> Fiber::Create(std::function<void()> body) {
  void* stack = mmap(nullptr, kStackBytes, PROT_READ | PROT_WRITE,
                     MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK | MAP_NORESERVE, -1, 0);
  if (stack == MAP_FAILED) return nullptr;
  std::unique_ptr<Fiber> fiber(new Fiber(std::move(body), stack));
  if (mprotect(stack, kGuardBytes, PROT_NONE) != 0) return nullptr;
  return fiber;
}

Fiber::Fiber(std::function<void()> body, void* stack)
    : body_(std::move(body)), stack_(stack), contexts_(std::make_unique<Contexts>()) {
  const auto enter = [](fcontext::transfer_t transfer) {
    Fiber& self = *static_cast<Fiber*>(transfer.data);
    OnArrived(self.contexts_->body, self.contexts_->caller, transfer);
    self.body_();
    self.ended_ = true;
    Switch(&self, self.contexts_->body, self.contexts_->caller, /*returns=*/false);
  };
  contexts_->body = {.registers = fcontext::make_fcontext(static_cast<char*>(stack) + kStackBytes,
                                                          kStackBytes, enter),
                     .bottom = stack,
                     .size = kStackBytes};
  if (__tsan_create_fiber != nullptr) contexts_->body.thread = __tsan_create_fiber(/*flags=*/0);
}

Fiber::~Fiber() {
  if (__tsan_destroy_fiber != nullptr) __tsan_destroy_fiber(contexts_->body.thread);
  // Frames that never returned stay poisoned, also for the next mapping at this address.
  if (__asan_unpoison_memory_region != nullptr) __asan_unpoison_memory_region(stack_, kStackBytes);
  munmap(stack_, kStackBytes);
}

void Fiber::Resume() {
  assert(!ended_);
  Switch(this, contexts_->caller, contexts_->body);
}

void Fiber::Suspend() { Switch(this, contexts_->body, contexts_->caller); }

}  // namespace server
