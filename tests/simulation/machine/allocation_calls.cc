// Counts each allocation in the Heap of the process that makes it.
#include <cxxabi.h>
#include <sys/mman.h>

#include <cstddef>
#include <cstdlib>
#include <new>

#include "tests/simulation/machine/wrap.h"
#include "tests/simulation/uncounted.h"

namespace sim {
namespace {

void* Counted(void* block, size_t bytes) {
  Process* const process = Process::current();
  if (process != nullptr && Uncounted::depth == 0 && block != nullptr && block != MAP_FAILED)
    process->heap.Add(block, bytes);
  return block;
}

}  // namespace

ALWAYS_WRAP(malloc, void*, (size_t bytes)) { return Counted(Realmalloc(bytes), bytes); }

ALWAYS_WRAP(calloc, void*, (size_t count, size_t bytes)) {
  return Counted(Realcalloc(count, bytes), count * bytes);
}

ALWAYS_WRAP(aligned_alloc, void*, (size_t alignment, size_t bytes)) {
  return Counted(Realaligned_alloc(alignment, bytes), bytes);
}

ALWAYS_WRAP(realloc, void*, (void* block, size_t bytes)) {
  Heap::Remove(block);
  return Counted(Realrealloc(block, bytes), bytes);
}

ALWAYS_WRAP(free, void, (void* block)) {
  Heap::Remove(block);
  Realfree(block);
}

// Little of a stack is ever used.
ALWAYS_WRAP(mmap, void*, (void* at, size_t bytes, int access, int flags, int file, off_t offset)) {
  void* const block = Realmmap(at, bytes, access, flags, file, offset);
  return (flags & MAP_STACK) != 0 ? block : Counted(block, bytes);
}

ALWAYS_WRAP(mremap, void*, (void* block, size_t old_bytes, size_t bytes, int flags)) {
  Heap::Remove(block);
  return Counted(Realmremap(block, old_bytes, bytes, flags), bytes);
}

ALWAYS_WRAP(munmap, int, (void* block, size_t bytes)) {
  Heap::Remove(block);
  return Realmunmap(block, bytes);
}

namespace {

void* OrAbort(void* block) {
  if (block == nullptr) std::abort();
  return block;
}

}  // namespace
}  // namespace sim

// Shared libraries allocate and free the server's objects too, and the linker cannot wrap their
// calls. So the program defines these. The few over-aligned objects are not counted.
void* operator new(size_t bytes) { return sim::OrAbort(sim::Wrapmalloc(bytes)); }
void* operator new[](size_t bytes) { return sim::OrAbort(sim::Wrapmalloc(bytes)); }
void* operator new(size_t bytes, const std::nothrow_t& /*tag*/) noexcept {
  return sim::Wrapmalloc(bytes);
}
void* operator new[](size_t bytes, const std::nothrow_t& /*tag*/) noexcept {
  return sim::Wrapmalloc(bytes);
}
void operator delete(void* block) noexcept { sim::Wrapfree(block); }
void operator delete[](void* block) noexcept { sim::Wrapfree(block); }
void operator delete(void* block, size_t /*bytes*/) noexcept { sim::Wrapfree(block); }
void operator delete[](void* block, size_t /*bytes*/) noexcept { sim::Wrapfree(block); }

// All nodes and runs share the static variables of functions. If their first user paid for them, a
// seed's second run would differ from its first. A guard's first byte says that its variable is
// set. NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" int __cxa_guard_acquire(abi::__guard* guard) {
  if (*reinterpret_cast<char*>(guard) != 0) return 0;
  ++sim::Uncounted::depth;
  return 1;
}

extern "C" void __cxa_guard_release(abi::__guard* guard) noexcept {
  *reinterpret_cast<char*>(guard) = 1;
  --sim::Uncounted::depth;
}
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)
