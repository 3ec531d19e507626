// Moves allocations for defragmentation, if the caller's predicate selects them. Contents, sizes
// and the order of iteration stay the same.
//
// A collection's `Defragment(cursor, mover)` offers about a hundred of its allocations, from
// `cursor` on, which is 0 at first. It returns the next cursor, or 0 at the end. The collection may
// change between two calls; some allocations are then left out or offered twice.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <iterator>
#include <memory>
#include <new>
#include <string_view>
#include <utility>

#include "base/function_ref.h"

namespace storage {

class Mover {
 public:
  // A longer text has pages of its own, and is not copied to move its small owner.
  static constexpr size_t kTextBytesMax = 16 << 10;

  struct Counts {
    uint64_t hits = 0;  // Allocations that were moved.
    uint64_t misses = 0;
    uint64_t key_hits = 0;
    uint64_t key_misses = 0;
  };

  // `selects` must outlive the mover.
  explicit Mover(base::FunctionRef<bool(const void*)> selects) : selects_(selects) {}

  // If it returns true, the caller moves the allocation.
  bool Selects(const void* allocation) {
    if (allocation == nullptr) return false;
    const bool selected = selects_(allocation);
    ++(selected ? counts_.hits : counts_.misses);
    return selected;
  }

  static void* Copy(const void* block, size_t bytes) {
    void* copy = std::malloc(bytes);
    if (copy == nullptr) std::abort();  // As everywhere in the keyspace.
    return std::memcpy(copy, block, bytes);
  }

  // For `bytes` from malloc. These functions return the present address.
  template <typename T>
  [[nodiscard]] T* Block(T* block, size_t bytes) {
    if (!Selects(block)) return block;
    void* moved = Copy(block, bytes);
    std::free(block);
    return static_cast<T*>(moved);
  }

  // For an object from `new`. It is copied as bytes, so nothing may point into it.
  template <typename T>
  [[nodiscard]] T* Object(T* object) {
    if (!Selects(object)) return object;
    void* moved = ::operator new(sizeof(T));
    std::memcpy(moved, static_cast<const void*>(object), sizeof(T));
    ::operator delete(object);
    return std::launder(static_cast<T*>(moved));
  }
  template <typename T>
  void Owned(std::unique_ptr<T>& object) {
    object.reset(Object(object.release()));
  }

  // Moves the array of a vector, and keeps its capacity.
  template <typename Vector>
  void Elements(Vector& vector) {
    if (vector.capacity() == 0 || !Selects(vector.data())) return;
    Vector moved(vector.get_allocator());
    moved.reserve(vector.capacity());
    for (auto& element : vector) moved.push_back(std::move(element));
    vector.swap(moved);
  }

  // Moves an entry of an ordered map, with the text of its name. Returns its present position.
  template <typename Map>
  [[nodiscard]] typename Map::iterator Named(Map& map, typename Map::iterator entry) {
    if (entry->first.size() > kTextBytesMax) return entry;
    if (!Selects(&*entry) && !Selects(entry->first.data())) return entry;
    const auto next = std::next(entry);
    const auto old = map.extract(entry);
    return map.emplace_hint(next, std::string_view(old.key()), std::move(old.mapped()));
  }

  Counts& counts() { return counts_; }

 private:
  base::FunctionRef<bool(const void*)> selects_;
  Counts counts_;
};

}  // namespace storage
