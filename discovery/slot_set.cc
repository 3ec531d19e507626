#include "discovery/slot_set.h"

#include <algorithm>
#include <cassert>
#include <iterator>

#include "base/parse_number.h"

namespace discovery {

SlotSet::SlotSet(uint16_t first, uint16_t last) : ranges_{{first, last}} {
  assert(first <= last);
  assert(last < kSlots);
}

uint32_t SlotSet::size() const {
  uint32_t size = 0;
  for (const Range& range : ranges_) size += range.size();
  return size;
}

bool SlotSet::Contains(uint16_t slot) const {
  const auto range = std::ranges::lower_bound(ranges_, slot, {}, &Range::last);
  return range != ranges_.end() && range->first <= slot;
}

// The range must not begin before the last one.
void SlotSet::Append(Range range) {
  if (empty() || range.first > ranges_.back().last + 1) return ranges_.push_back(range);
  ranges_.back().last = std::max(ranges_.back().last, range.last);
}

SlotSet SlotSet::With(const SlotSet& other) const {
  std::vector<Range> both;
  std::ranges::merge(ranges_, other.ranges_, std::back_inserter(both), {}, &Range::first,
                     &Range::first);
  SlotSet sum;
  for (const Range& range : both) sum.Append(range);
  return sum;
}

SlotSet SlotSet::Complement() const {
  SlotSet rest;
  uint16_t next = 0;
  for (const Range& range : ranges_) {
    if (range.first > next) rest.Append({next, static_cast<uint16_t>(range.first - 1)});
    next = static_cast<uint16_t>(range.last + 1);
  }
  if (next < kSlots) rest.Append({next, kSlots - 1});
  return rest;
}

SlotSet SlotSet::Without(const SlotSet& other) const {
  return Complement().With(other).Complement();
}

std::string SlotSet::ToString() const {
  std::string text;
  for (const Range& range : ranges_) {
    if (!text.empty()) text += ',';
    text += std::to_string(range.first);
    if (range.last != range.first) text.append("-").append(std::to_string(range.last));
  }
  return text;
}

std::optional<SlotSet> SlotSet::Parse(std::string_view text) {
  SlotSet set;
  if (text.ends_with(',')) return std::nullopt;
  while (!text.empty()) {
    const std::string_view part = text.substr(0, text.find(','));
    text.remove_prefix(std::min(part.size() + 1, text.size()));
    const size_t dash = part.find('-');
    const auto first = base::ParseNumber<uint16_t>(part.substr(0, dash));
    const auto last =
        dash == std::string_view::npos ? first : base::ParseNumber<uint16_t>(part.substr(dash + 1));
    if (!first || !last || *first > *last || *last >= kSlots) return std::nullopt;
    if (!set.empty() && *first <= set.ranges_.back().last) return std::nullopt;
    set.Append({*first, *last});
  }
  return set;
}

}  // namespace discovery
