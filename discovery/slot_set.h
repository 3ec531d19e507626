// A set of slots, kept as ranges.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "discovery/slots.h"

namespace discovery {

class SlotSet {
 public:
  struct Range {
    uint16_t first = 0;
    uint16_t last = 0;  // Inclusive.
    uint32_t size() const { return last - first + 1U; }
    bool operator==(const Range&) const = default;
  };

  SlotSet() = default;
  SlotSet(uint16_t first, uint16_t last);
  static SlotSet All() { return {0, kSlots - 1}; }

  // Ascending, with a gap between any two.
  const std::vector<Range>& ranges() const { return ranges_; }
  bool empty() const { return ranges_.empty(); }
  uint32_t size() const;
  bool Contains(uint16_t slot) const;
  bool ContainsKey(std::string_view key) const { return Contains(SlotOf(key)); }

  SlotSet With(const SlotSet& other) const;
  SlotSet Without(const SlotSet& other) const;
  bool operator==(const SlotSet&) const = default;

  std::string ToString() const;  // Such as "0-99,200". Empty for the empty set.
  // Reads the result of ToString. The text is untrusted.
  static std::optional<SlotSet> Parse(std::string_view text);

 private:
  void Append(Range range);
  SlotSet Complement() const;

  std::vector<Range> ranges_;
};

}  // namespace discovery
