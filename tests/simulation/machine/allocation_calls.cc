// Notes the largest allocation of each machine's processes.
#include <algorithm>
#include <cstddef>

#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/wrap.h"

namespace sim {
namespace {

size_t NoteAllocation(size_t bytes) {
  uint64_t& largest = Machine::current().largest_allocation_bytes;
  largest = std::max<uint64_t>(largest, bytes);
  return bytes;
}

}  // namespace

WRAP(malloc, void*, (size_t bytes), (bytes)) { return Realmalloc(NoteAllocation(bytes)); }

WRAP(realloc, void*, (void* block, size_t bytes), (block, bytes)) {
  return Realrealloc(block, NoteAllocation(bytes));
}

// operator new
WRAP(_Znwm, void*, (size_t bytes), (bytes)) { return Real_Znwm(NoteAllocation(bytes)); }

}  // namespace sim
