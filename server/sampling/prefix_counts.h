// Hits and misses by key prefix. A key belongs to the longest prefix of report-prefixes that it
// has. Otherwise its prefix ends with the first colon after its first byte, or is empty without
// one.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/sampling/top_names.h"

namespace server {

class PrefixCounts {
 public:
  // The totals of a prefix last for as long as it is configured.
  void Configure(const std::vector<std::string>& prefixes);
  std::string_view PrefixOf(std::string_view key) const;  // It views `key`.

  void AddLookup(std::string_view key, bool hit, double weight);

  TopNames& recent() { return recent_; }
  // Those of the configured prefixes, and last of the empty one, which stands for all other keys.
  const std::vector<Tally>& totals() const { return totals_; }
  size_t TotalOf(std::string_view key) const;  // An index into them.

 private:
  TopNames recent_{2 * KeyReport::kRowsMax};
  std::vector<Tally> totals_ = {Tally()};  // The longest prefix first.
};

}  // namespace server
