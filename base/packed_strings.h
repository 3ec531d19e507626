// A list of strings that does not change, in one allocation. A short string takes one byte more
// than its size, where a vector of strings takes 32 and often an allocation of its own.
//
//   block:   count | (size | bytes)*
//   number:  u8 if below 255, and otherwise 255 | size_t
#pragma once

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <initializer_list>
#include <iterator>
#include <memory>
#include <ranges>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace base {

class PackedStrings {
 public:
  class Iterator {
   public:
    using value_type = std::string_view;
    using difference_type = ptrdiff_t;
    using iterator_category = std::forward_iterator_tag;

    Iterator() = default;
    Iterator(const char* at, size_t left) : at_(at), left_(left) {}

    std::string_view operator*() const {
      const Number size = ReadNumber(at_);
      return {size.end, size.value};
    }
    Iterator& operator++() {
      const Number size = ReadNumber(at_);
      at_ = size.end + size.value;
      --left_;
      return *this;
    }
    Iterator operator++(int) { return std::exchange(*this, std::next(*this)); }
    bool operator==(const Iterator& other) const { return left_ == other.left_; }

   private:
    const char* at_ = nullptr;
    size_t left_ = 0;
  };

  PackedStrings() = default;
  PackedStrings(std::initializer_list<std::string_view> strings) { Pack(strings); }
  explicit PackedStrings(std::span<const std::string_view> strings) { Pack(strings); }
  explicit PackedStrings(std::span<const std::string> strings) { Pack(strings); }
  PackedStrings(const PackedStrings& other) { Pack(other); }
  PackedStrings(PackedStrings&&) noexcept = default;
  PackedStrings& operator=(PackedStrings other) noexcept {
    block_.swap(other.block_);
    return *this;
  }

  size_t size() const { return block_ ? ReadNumber(block_.get()).value : 0; }
  bool empty() const { return block_ == nullptr; }
  Iterator begin() const {
    if (empty()) return {};
    const Number count = ReadNumber(block_.get());
    return {count.end, count.value};
  }
  Iterator end() const { return {}; }
  // It walks past the earlier strings. A loop uses an iterator or views().
  // NOLINTNEXTLINE(readability-const-return-type): an assignment to the result must not compile.
  const std::string_view operator[](size_t index) const {
    assert(index < size());
    return *std::next(begin(), static_cast<ptrdiff_t>(index));
  }
  bool operator==(const PackedStrings& other) const { return std::ranges::equal(*this, other); }

  std::vector<std::string_view> views() const { return Unpack<std::string_view>(); }
  std::vector<std::string> copies() const { return Unpack<std::string>(); }

  // The size of the allocation for these strings.
  static size_t BytesFor(const auto& strings) {
    size_t bytes = BytesOfNumber(strings.size());
    for (const std::string_view each : strings) bytes += BytesOfNumber(each.size()) + each.size();
    return bytes;
  }

 private:
  static constexpr uint8_t kLong = 255;

  struct Number {
    size_t value;
    const char* end;
  };

  static size_t BytesOfNumber(size_t value) { return value < kLong ? 1 : 1 + sizeof value; }
  static Number ReadNumber(const char* at) {
    size_t value = static_cast<uint8_t>(*at);
    if (value < kLong) return {value, at + 1};
    std::memcpy(&value, at + 1, sizeof value);
    return {value, at + 1 + sizeof value};
  }
  static char* WriteNumber(size_t value, char* at) {
    *at = static_cast<char>(std::min<size_t>(value, kLong));
    if (value >= kLong) std::memcpy(at + 1, &value, sizeof value);
    return at + BytesOfNumber(value);
  }

  void Pack(const auto& strings) {
    if (std::ranges::empty(strings)) return;
    block_ = std::make_unique_for_overwrite<char[]>(BytesFor(strings));
    char* at = WriteNumber(strings.size(), block_.get());
    for (const std::string_view each : strings)
      at = std::copy(each.begin(), each.end(), WriteNumber(each.size(), at));
  }

  template <typename Text>
  std::vector<Text> Unpack() const {
    std::vector<Text> strings;
    strings.reserve(size());
    for (const std::string_view each : *this) strings.emplace_back(each);
    return strings;
  }

  std::unique_ptr<char[]> block_;  // Null if the list is empty.
};

}  // namespace base
