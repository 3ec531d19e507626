#include "server/sampling/prefix_counts.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "storage/keyspace/key_prefix.h"

namespace server {

void PrefixCounts::Configure(const std::vector<std::string>& prefixes) {
  std::vector<Tally> totals;
  const auto add = [&](std::string_view prefix) {
    const auto old = std::ranges::find(totals_, prefix, &Tally::name);
    totals.push_back(old != totals_.end() ? *old : TallyFor(0, prefix));
  };
  std::ranges::for_each(prefixes, add);
  add("");
  std::ranges::sort(totals, std::greater(), [](const Tally& each) { return each.name.size(); });
  totals_ = std::move(totals);
}

size_t PrefixCounts::TotalOf(std::string_view key) const {
  size_t index = 0;
  while (!key.starts_with(totals_[index].name)) ++index;
  return index;
}

std::string_view PrefixCounts::PrefixOf(std::string_view key) const {
  const size_t configured = totals_[TotalOf(key)].name.size();
  if (configured != 0) return key.substr(0, configured);
  return storage::KeyPrefixOf(key);
}

void PrefixCounts::AddLookup(std::string_view key, bool hit, double weight) {
  const auto figure = hit ? &Tally::hits : &Tally::misses;
  recent_.Add(0, PrefixOf(key), weight).*figure += weight;
  totals_[TotalOf(key)].*figure += weight;
}

}  // namespace server
