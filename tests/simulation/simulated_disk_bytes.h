// The contents of a simulated file. Pages that were never written read as zeros and cost nothing.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace sim {

class SparseBytes {
 public:
  uint64_t size() const { return size_; }

  void Resize(uint64_t size) {
    size_ = size;
    pages_.erase(pages_.upper_bound(size / kPageSize), pages_.end());
    if (const auto last = pages_.find(size / kPageSize); last != pages_.end())
      last->second.resize(size % kPageSize);
  }

  // Grows the contents as needed.
  void Write(uint64_t offset, std::string_view bytes) {
    size_ = std::max(size_, offset + bytes.size());
    while (!bytes.empty()) {
      const size_t within = offset % kPageSize;
      const size_t count = std::min(bytes.size(), kPageSize - within);
      std::string& page = pages_[offset / kPageSize];
      if (page.size() < within + count) page.resize(within + count);
      bytes.copy(page.data() + within, count);
      bytes.remove_prefix(count);
      offset += count;
    }
  }

  void Read(uint64_t offset, char* out, size_t count) const {
    std::fill_n(out, count, '\0');
    const uint64_t end = offset + count;
    for (auto it = pages_.lower_bound(offset / kPageSize);
         it != pages_.end() && it->first * kPageSize < end; ++it) {
      const uint64_t begin = std::max(offset, it->first * kPageSize);
      const size_t within = begin % kPageSize;
      if (within < it->second.size()) it->second.copy(out + (begin - offset), end - begin, within);
    }
  }

 private:
  static constexpr size_t kPageSize = 16 << 10;

  std::map<uint64_t, std::string> pages_;  // By number. A short page continues with zeros.
  uint64_t size_ = 0;
};

}  // namespace sim
