#include "tests/simulation/machine/heap.h"

#include <algorithm>
#include <bit>
#include <span>
#include <utility>

#include "tests/simulation/uncounted.h"

namespace sim {
namespace {

// The blocks of all heaps, by open addressing. Blocks are freed until the program's very end, so it
// has no destructor.
class BlockTable {
 public:
  struct Block {
    const void* address = nullptr;
    Heap* heap = nullptr;
    size_t bytes = 0;
  };

  void Put(const Block& block) {
    if (2 * count_ >= slots_.size()) Grow();
    slots_[Find(block.address)] = block;
    ++count_;
  }

  Block Take(const void* address) {
    if (count_ == 0) return {};
    size_t hole = Find(address);
    const Block found = slots_[hole];
    if (found.address == nullptr) return {};
    for (size_t at = Wrap(hole + 1); slots_[at].address != nullptr; at = Wrap(at + 1)) {
      if (Wrap(at - HomeOf(slots_[at].address)) < Wrap(at - hole)) continue;
      slots_[hole] = slots_[at];
      hole = at;
    }
    slots_[hole] = {};
    --count_;
    return found;
  }

  void Forget(const Heap* heap) {
    for (const Block& slot : slots_) {
      while (slot.heap == heap) Take(slot.address);
    }
  }

 private:
  size_t Wrap(size_t index) const { return index & (slots_.size() - 1); }
  size_t HomeOf(const void* address) const {
    return Wrap((reinterpret_cast<uintptr_t>(address) * 0x9e3779b97f4a7c15U) >> 36);
  }

  // The slot that has the address, or else the free one that it would get.
  size_t Find(const void* address) const {
    size_t at = HomeOf(address);
    while (slots_[at].address != nullptr && slots_[at].address != address) at = Wrap(at + 1);
    return at;
  }

  void Grow() {
    const Uncounted uncounted;
    const size_t size = std::max<size_t>(2 * slots_.size(), 1 << 14);
    const std::span<Block> old = std::exchange(slots_, {new Block[size], size});
    for (const Block& block : old) {
      if (block.address != nullptr) slots_[Find(block.address)] = block;
    }
    delete[] old.data();
  }

  std::span<Block> slots_;
  size_t count_ = 0;
};

constinit BlockTable all_blocks;

// jemalloc has four sizes in each doubling. Of a large block, only the used pages become resident.
size_t SizeClassOf(size_t bytes) {
  if (bytes <= 8) return 8;
  const size_t step = std::clamp<size_t>(std::bit_floor(bytes - 1) / 4, 16, 4096);
  return (bytes + step - 1) & ~(step - 1);
}

}  // namespace

Heap::~Heap() { all_blocks.Forget(this); }

void Heap::Add(const void* block, size_t bytes) {
  bytes = SizeClassOf(bytes);
  all_blocks.Put({block, this, bytes});
  bytes_ += bytes;
  peak_bytes_ = std::max(peak_bytes_, bytes_);
}

void Heap::Remove(const void* block) {
  const BlockTable::Block found = all_blocks.Take(block);
  if (found.heap != nullptr) found.heap->bytes_ -= found.bytes;
}

}  // namespace sim
