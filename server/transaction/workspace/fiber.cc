#include "server/transaction/workspace/fiber.h"

#include <sys/mman.h>
#include <ucontext.h>

#include <bit>
#include <cassert>
#include <cstdint>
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

struct FiberContext {
  ucontext_t registers = {};
  // For the sanitizers.
  const void* bottom = nullptr;
  size_t size = 0;
  void* saved = nullptr;
  void* thread = nullptr;
};

namespace {

constexpr size_t kStackBytes = 8 << 20;  // As a thread has. Only the pages in use take memory.
constexpr size_t kGuardBytes = 64 << 10;

void OnArrived(FiberContext& here, FiberContext& from) {
  if (__sanitizer_finish_switch_fiber != nullptr)
    __sanitizer_finish_switch_fiber(here.saved, &from.bottom, &from.size);
}

void Switch(FiberContext& from, FiberContext& to, bool returns = true) {
  if (__sanitizer_start_switch_fiber != nullptr)
    __sanitizer_start_switch_fiber(returns ? &from.saved : nullptr, to.bottom, to.size);
  if (__tsan_switch_to_fiber != nullptr) {
    from.thread = __tsan_get_current_fiber();
    __tsan_switch_to_fiber(to.thread, /*flags=*/0);
  }
  const int failed = swapcontext(&from.registers, &to.registers);
  assert(failed == 0);
  OnArrived(from, to);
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
  FiberContext& own = contexts_->body;
  const int failed = getcontext(&own.registers);
  assert(failed == 0);
  own.bottom = own.registers.uc_stack.ss_sp = stack;
  own.size = own.registers.uc_stack.ss_size = kStackBytes;
  if (__tsan_create_fiber != nullptr) own.thread = __tsan_create_fiber(/*flags=*/0);
  // makecontext passes only arguments of the size of an int.
  const auto address = std::bit_cast<uint64_t>(this);
  makecontext(&own.registers, reinterpret_cast<void (*)()>(&Enter), 2,
              static_cast<unsigned>(address >> 32), static_cast<unsigned>(address));
}

Fiber::~Fiber() {
  if (__tsan_destroy_fiber != nullptr) __tsan_destroy_fiber(contexts_->body.thread);
  // Frames that never returned stay poisoned, also for the next mapping at this address.
  if (__asan_unpoison_memory_region != nullptr) __asan_unpoison_memory_region(stack_, kStackBytes);
  munmap(stack_, kStackBytes);
}

void Fiber::Enter(unsigned high, unsigned low) {
  Fiber& self = *std::bit_cast<Fiber*>(uint64_t{high} << 32 | low);
  OnArrived(self.contexts_->body, self.contexts_->caller);
  self.body_();
  self.ended_ = true;
  Switch(self.contexts_->body, self.contexts_->caller, /*returns=*/false);
}

void Fiber::Resume() {
  assert(!ended_);
  Switch(contexts_->caller, contexts_->body);
}

void Fiber::Suspend() { Switch(contexts_->body, contexts_->caller); }

}  // namespace server
