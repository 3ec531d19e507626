#include "server/families/search/aggregation/entry_queue.h"

#include <cassert>

#include "base/field_codec.h"

namespace server::aggregation {

void EntryQueue::Append(std::string_view entry) {
  constexpr size_t kBlockBytes = 16 << 10;
  const bool is_full = blocks_.empty() || blocks_.rbegin()->second.size() >= kBlockBytes;
  std::string& block = is_full ? blocks_[end_] : blocks_.rbegin()->second;
  bytes_ -= block.size();
  base::PutFields<base::Varints>(entry, block);
  if (block.size() >= kBlockBytes) block.shrink_to_fit();
  bytes_ += block.size();
  ++end_;
}

std::vector<std::string_view> EntryQueue::Read(uint64_t first, uint64_t count) const {
  constexpr size_t kReadBytes = 256 << 10;
  assert(first >= begin_);
  std::vector<std::string_view> entries;
  if (first >= end_) return entries;
  size_t bytes = 0;
  for (auto block = std::prev(blocks_.upper_bound(first)); block != blocks_.end(); ++block) {
    base::Reader in(block->second);
    for (uint64_t number = block->first; !in.AtEnd(); ++number) {
      if (entries.size() == count || bytes >= kReadBytes) return entries;
      std::string_view entry;
      base::TakeFields<base::Varints>(in, entry);
      if (number >= first) bytes += entries.emplace_back(entry).size();
    }
  }
  return entries;
}

void EntryQueue::DropBefore(uint64_t first) {
  assert(first >= begin_ && first <= end_);
  begin_ = first;
  while (blocks_.size() > 1 && std::next(blocks_.begin())->first <= first)
    bytes_ -= blocks_.extract(blocks_.begin()).mapped().size();
}

}  // namespace server::aggregation
