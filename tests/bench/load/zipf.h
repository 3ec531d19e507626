// Draws ranks by Zipf's law, as YCSB does. Gray et al., "Quickly Generating Billion-Record
// Synthetic Databases", SIGMOD 1994.
#pragma once

#include <cstdint>

namespace load {

class Zipf {
 public:
  // `exponent` is at least 0, and below 1.
  Zipf(uint64_t count, double exponent);

  // Maps a uniform number in [0, 1) to a rank below `count`. Rank 0 is the most frequent.
  uint64_t RankAt(double uniform) const;

 private:
  const uint64_t count_;
  const double exponent_;
  const double weight_of_all_;
  const double weight_of_two_;
  const double eta_;
};

}  // namespace load
