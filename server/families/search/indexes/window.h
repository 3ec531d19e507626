// A set of documents within a short run of numbers. A query narrows one window after the other.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <span>

namespace server::indexes {

using Doc = uint32_t;  // The number of a key in its table.

class Window {
 public:
  static constexpr Doc kSizeMax = 4096;

  Window(Doc begin, Doc end) : begin_(begin), end_(end) {  // It starts empty.
    assert(begin < end && end - begin <= kSizeMax);
    std::ranges::fill(words(), 0);
  }
  Window(const Window& other) : begin_(other.begin_), end_(other.end_) {
    std::ranges::copy(other.words(), words_.begin());
  }
  Window& operator=(const Window&) = delete;

  Doc begin() const { return begin_; }
  Doc end() const { return end_; }
  Window Emptied() const { return {begin_, end_}; }

  size_t Count() const {
    size_t count = 0;
    for (const uint64_t word : words()) {
      if (word != 0) count += static_cast<size_t>(std::popcount(word));
    }
    return count;
  }
  bool IsEmpty() const {
    return std::ranges::all_of(words(), [](uint64_t word) { return word == 0; });
  }

  void Add(Doc doc) { words_[doc / 64 - begin_ / 64] |= uint64_t{1} << doc % 64; }
  void AddSorted(std::span<const Doc> docs) {  // Those that lie in the window.
    for (auto at = std::ranges::lower_bound(docs, begin_); at != docs.end() && *at < end_; ++at)
      Add(*at);
  }
  void Assign(std::span<const uint64_t> bitmap) {  // Its bit 0 is document 0.
    std::ranges::copy(bitmap.subspan(begin_ / 64, words().size()), words_.begin());
    words().front() &= ~uint64_t{0} << begin_ % 64;
    words().back() &= ~uint64_t{0} >> (63 - (end_ - 1) % 64);
  }
  void Clear() { std::ranges::fill(words(), 0); }

  // The other window must have the same bounds.
  void Intersect(const Window& other) {
    for (size_t i = 0; i < words().size(); ++i) words_[i] &= other.words_[i];
  }
  void Subtract(const Window& other) {
    for (size_t i = 0; i < words().size(); ++i) words_[i] &= ~other.words_[i];
  }

  // Calls `keeps` for each document in rising order, and removes those that it refuses.
  template <typename Predicate>
  void Keep(const Predicate& keeps) {
    Doc first = begin_ / 64 * 64;
    for (uint64_t& word : words()) {
      for (uint64_t rest = word; rest != 0; rest &= rest - 1) {
        const auto bit = static_cast<Doc>(std::countr_zero(rest));
        if (!keeps(first + bit)) word &= ~(uint64_t{1} << bit);
      }
      first += 64;
    }
  }

 private:
  size_t word_count() const { return (end_ - 1) / 64 - begin_ / 64 + 1; }
  std::span<uint64_t> words() { return {words_.data(), word_count()}; }
  std::span<const uint64_t> words() const { return {words_.data(), word_count()}; }

  Doc begin_;
  Doc end_;
  std::array<uint64_t, kSizeMax / 64 + 1> words_;  // Only words() are initialized.
};

}  // namespace server::indexes
