#include "storage/checkpoint/preserved_rows.h"

#include <algorithm>
#include <cassert>
#include <functional>

#include "storage/keyspace/tiering/value_reference.h"

namespace storage {

// The row's bytes reach from `offset` to the end.
void PreservedRows::Bin::Push(uint64_t hash, size_t offset, size_t key_size) {
  const size_t value_size = bytes.size() - offset - key_size;
  assert(value_size <= UINT32_MAX);
  heap.push_back(
      {hash, offset, static_cast<uint32_t>(key_size), static_cast<uint32_t>(value_size)});
  std::ranges::push_heap(heap, std::bind_front(&Bin::IsAfter, this));
}

void PreservedRows::Add(int database, uint64_t hash, const Item& item) {
  Bin& bin = BinOf(database, hash);
  const size_t offset = bin.bytes.size();
  bin.bytes += item.key();
  EncodeRow(item, bin.bytes);
  bin.Push(hash, offset, item.key().size());
  Recount(bin);
}

void PreservedRows::AddValue(int database, uint64_t hash, std::string_view key, Value value) {
  copied_bytes_ += value.copied_bytes();
  if (value.frozen) {
    frozen_.emplace(value.frozen.get(), 0);
    unmeasured_.push_back(value.frozen.get());
  }
  Bin& bin = BinOf(database, hash);
  const size_t offset = bin.bytes.size();
  bin.bytes += key;
  bin.Push(hash, offset, key.size());
  bin.bytes += '\0';  // Otherwise the row after an empty key would have the same offset.
  bin.values.emplace(offset, std::move(value));
  Recount(bin);
}

size_t PreservedRows::FrozenBytes() const {
  constexpr size_t kValuesPerCall = 64;
  const auto measure = [this](auto at) {
    const size_t bytes = at->first->preserved_bytes();
    frozen_bytes_ += bytes - std::exchange(at->second, bytes);
  };
  for (const FrozenValue* value : std::exchange(unmeasured_, {})) {
    if (const auto at = frozen_.find(value); at != frozen_.end()) measure(at);
  }
  auto at = frozen_.upper_bound(measured_last_);
  for (size_t i = 0; i < std::min(kValuesPerCall, frozen_.size()); ++i, ++at) {
    if (at == frozen_.end()) at = frozen_.begin();
    measure(at);
    measured_last_ = at->first;
  }
  return frozen_bytes_;
}

std::string_view PreservedRows::small_value() const {
  const Bin& bin = first_bin();
  const Row& row = bin.heap.front();
  return std::string_view(bin.bytes).substr(row.offset + row.key_size, row.value_size);
}

PreservedRows::Value PreservedRows::Pop() {
  Bin& bin = bins_.begin()->second;
  std::ranges::pop_heap(bin.heap, std::bind_front(&Bin::IsAfter, &bin));
  const Row row = bin.heap.back();
  bin.heap.pop_back();
  assert(bin.heap.empty() || bin.IsAfter(bin.heap.front(), row));  // No key was added twice.
  Value value;
  if (row.value_size == 0) {
    value = std::move(bin.values.extract(row.offset).mapped());
    copied_bytes_ -= value.copied_bytes();
    if (value.frozen) frozen_bytes_ -= frozen_.extract(value.frozen.get()).mapped();
  }
  if (bin.heap.empty()) {
    copied_bytes_ -= bin.counted_bytes;
    bins_.erase(bins_.begin());
  }
  return value;
}

}  // namespace storage
