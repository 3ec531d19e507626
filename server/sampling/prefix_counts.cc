#include "server/sampling/prefix_counts.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace server {

void PrefixCounts::Configure(const std::vector<std::string>& prefixes) {
  std::vector<Tally> totals;
  for (const std::string& prefix : prefixes) {
    const auto old = std::ranges::find(totals_, prefix, &Tally::name);
    totals.push_back(old != totals_.end() ? *old : TallyFor(0, prefix));
  }
  std::ranges::sort(totals, std::greater(), [](const Tally& each) { return each.name.size(); });
  totals_ = std::move(totals);
}

std::string_view PrefixCounts::PrefixOf(std::string_view key) const {
  for (const Tally& configured : totals_) {
    if (key.starts_with(configured.name)) return key.substr(0, configured.name.size());
  }
  const size_t colon = key.substr(0, kPrefixBytesMax).find(':', 1);
  return key.substr(0, colon == std::string_view::npos ? 0 : colon + 1);
}

void PrefixCounts::AddLookup(std::string_view key, bool hit, double weight) {
  const std::string_view prefix = PrefixOf(key);
  const auto figure = hit ? &Tally::hits : &Tally::misses;
  recent_.Add(0, prefix, weight).*figure += weight;
  for (Tally& configured : totals_) {
    if (configured.name == prefix) configured.*figure += weight;
  }
}

}  // namespace server
