// Finds the names with the highest sums in a stream, in bounded memory.
//
// A full table drops its lower half. A name that enters later may have had as much as the highest
// of those, and competes with that head start, as in Space-Saving (Metwally et al., 2005). The head
// start is not reported, so a sum is never too high.
#pragma once

#include <cstdint>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "server/sampling/key_report.h"

namespace server {

// A tally of zeros, with the name cut to Tally::kNameBytesMax.
Tally TallyFor(int database, std::string_view name);

class TopNames {
 public:
  // It holds up to twice `count` names.
  explicit TopNames(size_t count) : count_(count) {}

  // Adds to the name's rank. The caller may add to the other figures until the next call.
  Tally& Add(int database, std::string_view name, double rank);
  // Multiplies the ranks and the counts of events, and drops the names that have faded away.
  void Fade(double factor);
  void Clear();
  double RankOf(int database, std::string_view name) const;  // 0 if it is not listed.

  std::vector<Tally> tallies() const;  // In no order.

 private:
  struct Row {
    Tally tally;
    double head_start = 0;
    double standing() const { return tally.rank + head_start; }
  };

  void DropLowerHalf();

  size_t count_;
  double dropped_max_ = 0;
  std::unordered_map<uint64_t, Row> rows_;  // By a hash of the database and the whole name.
};

}  // namespace server
