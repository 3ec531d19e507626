#include "storage/types/bytes_view.h"

#include <algorithm>
#include <cstring>
#include <iterator>

namespace storage {
namespace {

constexpr size_t kCopyBytesMin = 16;
constexpr size_t kCopyBytesMax = 60 << 10;
constexpr size_t kCopyOverheadBytes = 96;

}  // namespace

void BytesView::BeforeWrite(size_t offset, size_t size, Copies& shared) {
  if (size == 0 || offset >= size_ || offset + size <= cursor_) return;
  // The more is preserved, the larger the copies, so that their overhead stays below the string.
  const size_t grain = kept_.size() * kCopyOverheadBytes < size_ / 4 ? kCopyBytesMin : 1024;
  const size_t end = std::min(size_, (offset + size + grain - 1) / grain * grain);
  for (size_t first = offset / grain * grain, last = 0; first < end; first = last) {
    const auto next = kept_.upper_bound({first, SIZE_MAX});
    last = next != kept_.begin() ? std::prev(next)->first.second : 0;
    if (last > first) continue;
    last = std::min(end, (first / kCopyBytesMax + 1) * kCopyBytesMax);
    if (next != kept_.end()) last = std::min(last, next->first.first);
    if (last <= cursor_) continue;
    std::shared_ptr<char[]>& copy = shared[{first, last}];
    if (!copy) {
      copy = std::make_shared<char[]>(last - first);
      std::memcpy(copy.get(), bytes_ + first, last - first);
    }
    kept_.emplace_hint(next, std::pair(first, last), copy);
    preserved_bytes_ += kCopyOverheadBytes + last - first;
  }
}

bool BytesView::Step() {
  const auto [first, last] = kept_.empty() ? std::pair(size_, size_) : kept_.begin()->first;
  const bool is_kept = !kept_.empty() && first <= cursor_;
  const size_t size = std::min(bytes_left(), (is_kept ? last : first) - cursor_);
  Put({is_kept ? kept_.begin()->second.get() + (cursor_ - first) : bytes_ + cursor_, size});
  cursor_ += size;
  if (is_kept && cursor_ == last) {
    kept_.erase(kept_.begin());
    preserved_bytes_ -= kCopyOverheadBytes + last - first;
  }
  return EndRecord() && cursor_ == size_;
}

}  // namespace storage
