#include "server/transaction/coordinator/joined_keys.h"

#include <algorithm>

namespace server {

// The first part of a name may be a namespace that is too large to keep together, so longer
// prefixes count too. A later part with a digit is probably an id, and ends the patterns.
void JoinedKeys::Add(std::string_view key) {
  constexpr int kPartsMax = 3;
  const std::string_view name = discovery::HashedPart(key);
  size_t begin = 0;
  for (int part = 0; part < kPartsMax && begin < name.size(); ++part) {
    const size_t end = std::min(name.find(':', begin + 1), name.size());
    if (end + 2 > discovery::kPatternBytesMax) return;
    if (part != 0 && name.substr(0, end).find_first_of("0123456789", begin) < end) return;
    if (end == name.size()) return Count(name);
    begin = end + 1;
    Count(std::string(name.substr(0, begin)) + '*');
  }
}

// Misra and Gries, "Finding repeated elements": a pattern with over 1/kCountedMax of the uses
// stays.
void JoinedKeys::Count(std::string_view pattern) {
  constexpr size_t kCountedMax = 256;
  if (const auto found = uses_.find(pattern); found != uses_.end()) {
    ++found->second.count;
  } else if (uses_.size() < kCountedMax) {
    uses_.emplace(pattern, Uses{.count = 1});
  } else {
    for (auto& [name, uses] : uses_) --uses.count;
    std::erase_if(uses_, [](const auto& each) { return each.second.count == 0; });
  }
}

// A pattern stays frequent until its count has faded, so that a census has time to weigh it.
std::vector<std::string> JoinedKeys::Frequent(const discovery::HomeKeys& home, uint64_t now_ms) {
  constexpr uint64_t kHalfLifeMs = 60'000;
  constexpr uint64_t kUsesMin = 500;
  constexpr size_t kFrequentMax = 32;
  if (now_ms - halved_ms_ >= kHalfLifeMs) {
    halved_ms_ = now_ms;
    for (auto& [name, uses] : uses_) uses.count /= 2;
    std::erase_if(uses_, [](const auto& each) { return each.second.count == 0; });
  }
  std::vector<std::string> frequent;
  for (auto& [name, uses] : uses_) {
    uses.is_frequent = uses.is_frequent || uses.count >= kUsesMin;
    if (uses.is_frequent && !home.Covers(name)) frequent.push_back(name);
  }
  std::ranges::sort(frequent, std::greater(),
                    [this](const std::string& name) { return uses_.at(name).count; });
  frequent.resize(std::min(frequent.size(), kFrequentMax));
  std::ranges::sort(frequent);
  return frequent;
}

}  // namespace server
