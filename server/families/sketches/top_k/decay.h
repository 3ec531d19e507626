// HeavyKeeper's decay: each occurrence of another item takes 1 off a bucket's count, with the
// probability decay^count. See Gong and others, "HeavyKeeper", USENIX ATC 2018.
#pragma once

#include <cstdint>

namespace server::top_k {

inline constexpr uint32_t kIncrementMax = 100'000;

struct Contest {
  uint32_t count;        // The bucket's.
  uint32_t occurrences;  // The other item's, at most kIncrementMax.
};

// Returns what is left of both; one of them is 0. The occurrence that empties the bucket is left
// too. It takes at most some hundred steps, and gives the same result on every machine.
Contest Decay(Contest contest, double decay, uint64_t seed);

}  // namespace server::top_k
