// Holds a shard's connections. Items may be added and removed at any time, even during iteration.
//
// Each item has a number that is never reused. A removed item stays alive until FreeRemoved,
// because its own functions may still be running.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

namespace server {

template <typename T>
class SlotTable {
 public:
  // `make` gets the new item's number and returns a unique_ptr.
  template <typename Make>
  T& Add(const Make& make) {
    size_t slot = slots_.size();
    if (free_.empty()) {
      slots_.emplace_back();
    } else {
      slot = free_.back();
      free_.pop_back();
    }
    const uint64_t number = (++last_generation_ << kSlotBits) | slot;
    slots_[slot] = {number, make(number)};
    return *slots_[slot].item;
  }

  static size_t SlotOf(uint64_t number) { return number & ((uint64_t{1} << kSlotBits) - 1); }
  T* Find(uint64_t number) const {
    const size_t slot = SlotOf(number);
    return slot < slots_.size() && slots_[slot].number == number ? slots_[slot].item.get()
                                                                 : nullptr;
  }

  void Remove(uint64_t number) {
    if (Find(number) == nullptr) return;
    const size_t slot = SlotOf(number);
    removed_.push_back(std::move(slots_[slot].item));
    free_.push_back(slot);
  }
  void FreeRemoved() { removed_.clear(); }

  // `visit` may add and remove items. Items added meanwhile may be skipped.
  template <typename Visit>
  void ForEach(const Visit& visit) const {
    const size_t count = slots_.size();
    for (size_t i = 0; i < count; ++i) {
      if (T* item = slots_[i].item.get()) visit(*item);
    }
  }

  void Clear() {
    for (Slot& slot : slots_) slot.item.reset();
    slots_.clear();
    free_.clear();
    removed_.clear();
  }

 private:
  struct Slot {
    uint64_t number = 0;
    std::unique_ptr<T> item;  // Null: the slot is free.
  };
  // Allows a million items at a time. The upper bits of a number are a generation.
  static constexpr int kSlotBits = 20;

  std::vector<Slot> slots_;
  std::vector<size_t> free_;
  std::vector<std::unique_ptr<T>> removed_;
  uint64_t last_generation_ = 0;
};

}  // namespace server
