// The sampled keys in the order of their last use, including those that the cache has evicted. A
// key's depth is the size that an LRU cache needs to still hold it (Mattson et al., 1970).
//
// The order is kept for some dozens of groups of keys, which are smaller towards the top. A removed
// key leaves a hole, because what it has pushed out of a cache does not return. The next keys that
// are pushed fill the highest holes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/function_ref.h"

namespace server {

class KeyStack {
 public:
  static constexpr uint32_t kKeyBytesMax = INT32_MAX;

  struct Entry {
    uint64_t id = 0;
    uint64_t stamp = 0;  // Rises with each push. 0: the slot is free.
    // For MissCurve.
    int64_t deadline_ms = 0;
    uint32_t ttl_ms = 0;
    uint32_t refilling : 1 = 0;

    uint32_t bytes : 31 = 0;  // 0: the key is removed.
  };

  // The table grows on demand, up to `memory_bytes`.
  explicit KeyStack(size_t memory_bytes);

  size_t size() const { return size_; }  // Entries, including those of removed keys.
  size_t capacity() const { return CapacityOf(slots_max_); }
  size_t memory_bytes() const { return slots_.size() * sizeof(Entry); }
  uint64_t depth() const;  // Of the bottom.

  Entry* Find(uint64_t id);
  // Adds the entry of a removed key, and invalidates the others. Requires size() < capacity().
  Entry& Add(uint64_t id);
  // Moves a key to the top with a new size. Returns its old depth, or 0 if it was removed.
  double Push(Entry& entry, size_t bytes);
  void Remove(Entry& entry);
  // Visits the next `count` slots in a cycle, and removes the keys that `is_gone` selects.
  void Sweep(size_t count, base::FunctionRef<bool(const Entry&)> is_gone);

  // Drops the entries of removed keys, and of those below `depth`.
  void Trim(uint64_t depth);
  // Drops the keys that `stays` rejects. It must be a random choice of `share` of them.
  void Thin(double share, base::FunctionRef<bool(const Entry&)> stays);

 private:
  struct Group {
    uint64_t first_stamp = 0;
    uint64_t bytes = 0;  // Including the holes.
    uint64_t holes = 0;
  };

  static size_t CapacityOf(size_t slots) { return slots * 4 / 5; }
  Entry& SlotOf(uint64_t id);  // Its entry, or the free slot for it.
  Group& GroupOf(const Entry& entry);
  void FillHoles(uint64_t bytes);
  void OpenGroup();
  void Rehash(size_t slots, base::FunctionRef<bool(const Entry&)> stays);

  const size_t slots_max_;
  std::vector<Entry> slots_;  // Linear probing.
  size_t size_ = 0;
  size_t swept_ = 0;
  std::vector<Group> groups_ = {Group{.first_stamp = 1}};  // The top one first.
  uint64_t holes_ = 0;
  uint64_t next_stamp_ = 1;
};

}  // namespace server
