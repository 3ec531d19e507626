#include "server/sampling/key_stack.h"

#include <algorithm>
#include <cassert>
#include <limits>
#include <utility>

namespace server {
namespace {

constexpr size_t kStackSlotsMin = 256;
constexpr size_t kStackGroupsMax = 40;

}  // namespace

KeyStack::KeyStack(size_t memory_bytes)
    : slots_max_(std::max(memory_bytes / sizeof(Entry), kStackSlotsMin)) {}

uint64_t KeyStack::depth() const {
  uint64_t sum = 0;
  for (const Group& group : groups_) sum += group.bytes;
  return sum;
}

KeyStack::Entry& KeyStack::SlotOf(uint64_t id) {
  size_t slot = (id * 0x9E3779B97F4A7C15u >> 32) * slots_.size() >> 32;
  while (slots_[slot].stamp != 0 && slots_[slot].id != id) {
    if (++slot == slots_.size()) slot = 0;
  }
  return slots_[slot];
}

KeyStack::Entry* KeyStack::Find(uint64_t id) {
  if (size_ == 0) return nullptr;
  Entry& entry = SlotOf(id);
  return entry.stamp != 0 ? &entry : nullptr;
}

KeyStack::Entry& KeyStack::Add(uint64_t id) {
  assert(size_ < capacity());
  if (size_ == CapacityOf(slots_.size())) {
    Rehash(std::clamp(2 * slots_.size(), kStackSlotsMin, slots_max_),
           [](const Entry&) { return true; });
  }
  ++size_;
  return SlotOf(id) = {.id = id, .stamp = next_stamp_};
}

KeyStack::Group& KeyStack::GroupOf(const Entry& entry) {
  return *std::ranges::partition_point(
      groups_, [&entry](const Group& group) { return group.first_stamp > entry.stamp; });
}

double KeyStack::Push(Entry& entry, size_t bytes) {
  double depth = 0;
  if (entry.bytes != 0) {
    uint64_t above = 0;
    Group* group = groups_.data();
    for (; group->first_stamp > entry.stamp; ++group) above += group->bytes;
    // The other keys of its group are taken to be spread evenly over the group's stamps.
    const uint64_t end = group == groups_.data() ? next_stamp_ : (group - 1)->first_stamp;
    const double share =
        static_cast<double>(end - 1 - entry.stamp) / static_cast<double>(end - group->first_stamp);
    depth = static_cast<double>(above + entry.bytes) +
            share * static_cast<double>(group->bytes - entry.bytes);
    group->holes += entry.bytes;
    holes_ += entry.bytes;
  }
  // A small stack needs small groups. A large one should not spend its time on merging them.
  if (next_stamp_ - groups_.front().first_stamp > std::min<size_t>(size_ / 32, 64)) OpenGroup();
  entry.bytes = static_cast<uint32_t>(std::clamp<size_t>(bytes, 1, kKeyBytesMax)) & kKeyBytesMax;
  entry.stamp = next_stamp_++;
  FillHoles(entry.bytes);
  groups_.front().bytes += entry.bytes;
  return depth;
}

void KeyStack::FillHoles(uint64_t bytes) {
  bytes = std::min(bytes, holes_);
  holes_ -= bytes;
  for (Group* group = groups_.data(); bytes != 0; ++group) {
    while (group->holes == 0) ++group;
    const uint64_t filled = std::min(bytes, group->holes);
    group->holes -= filled;
    group->bytes -= filled;
    bytes -= filled;
  }
}

// Makes room by merging the two neighbours that are smallest in relation to their depth.
void KeyStack::OpenGroup() {
  if (groups_.size() == kStackGroupsMax) {
    double above = static_cast<double>(depth()) / 64 + 1;  // No report needs the very top.
    double least = std::numeric_limits<double>::max();
    size_t best = 0;
    for (size_t i = 0; i + 1 < groups_.size(); ++i) {
      const double cost = static_cast<double>(groups_[i].bytes + groups_[i + 1].bytes) / above;
      if (cost < least) best = i;
      least = std::min(least, cost);
      above += static_cast<double>(groups_[i].bytes);
    }
    groups_[best + 1].bytes += groups_[best].bytes;
    groups_[best + 1].holes += groups_[best].holes;
    groups_.erase(groups_.begin() + static_cast<ptrdiff_t>(best));
  }
  groups_.insert(groups_.begin(), {.first_stamp = next_stamp_});
}

void KeyStack::Remove(Entry& entry) {
  if (entry.bytes == 0) return;
  GroupOf(entry).holes += entry.bytes;
  holes_ += entry.bytes;
  entry.bytes = 0;
}

void KeyStack::Sweep(size_t count, base::FunctionRef<bool(const Entry&)> is_gone) {
  for (count = std::min(count, slots_.size()); count > 0; --count) {
    if (++swept_ >= slots_.size()) swept_ = 0;
    if (slots_[swept_].bytes != 0 && is_gone(slots_[swept_])) Remove(slots_[swept_]);
  }
}

void KeyStack::Trim(uint64_t depth) {
  size_t kept = 1;
  for (uint64_t above = groups_.front().bytes; kept < groups_.size() && above < depth; ++kept)
    above += groups_[kept].bytes;
  for (; groups_.size() > kept; groups_.pop_back()) holes_ -= groups_.back().holes;
  Rehash(slots_.size(), [first = groups_.back().first_stamp](const Entry& entry) {
    return entry.bytes != 0 && entry.stamp >= first;
  });
}

void KeyStack::Thin(double share, base::FunctionRef<bool(const Entry&)> stays) {
  Rehash(slots_.size(), [&](const Entry& entry) {
    if (stays(entry)) return true;
    if (entry.bytes != 0) GroupOf(entry).bytes -= entry.bytes;
    return false;
  });
  for (Group& group : groups_) {
    const auto dropped = static_cast<uint64_t>(static_cast<double>(group.holes) * (1 - share));
    group.holes -= dropped;
    group.bytes -= dropped;
    holes_ -= dropped;
  }
}

void KeyStack::Rehash(size_t slots, base::FunctionRef<bool(const Entry&)> stays) {
  const std::vector<Entry> old = std::exchange(slots_, std::vector<Entry>(slots));
  size_ = 0;
  for (const Entry& entry : old) {
    if (entry.stamp == 0 || !stays(entry)) continue;
    SlotOf(entry.id) = entry;
    ++size_;
  }
}

}  // namespace server
