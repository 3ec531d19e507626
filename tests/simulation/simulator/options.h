// What the simulator is asked for, by its arguments and by LOOM_SEED.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/simulation/cluster/draw.h"

namespace simulator {

struct Options {
  std::optional<uint64_t> seed;  // This one alone.
  uint64_t first = 0;            // Else these, upwards; 0: drawn.
  uint64_t seeds_max = UINT64_MAX;
  double seconds = 20;
  size_t jobs = 1;
  bool verbose = false;
  bool twice = false;  // Each seed, and their hashes compared.
  std::string help;    // If it is not empty, nothing else is asked for.
  sim::PlanLimits limits;
};

// `environment_seed` is LOOM_SEED's value, null if there is none; it comes before `words`. Returns
// nullopt for anything that cannot be meant as it is written, and `error` says what.
std::optional<Options> ParseOptions(const std::vector<std::string_view>& words,
                                    const char* environment_seed, std::string& error);

}  // namespace simulator
