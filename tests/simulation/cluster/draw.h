// Draws the plan of a run from its seed.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "tests/simulation/workloads/plan.h"

namespace sim {

struct Trait {
  std::string_view name;
  uint64_t percent;  // Of the runs that it fits.
};

inline constexpr std::array kTraits = {
    Trait{"single", 6},       // One server without a cluster.
    Trait{"growth", 10},      // One server becomes a cluster, and the others join it.
    Trait{"dns", 30},         // The nodes are pods, and get a new address at each start.
    Trait{"cache", 20},       // profile cache
    Trait{"forwarding", 60},  // Every node accepts every command.
    Trait{"one-redis", 50},   // It also hides the cluster.
    Trait{"password", 3},
    Trait{"snapshots", 30},  // A replica that lags by a second needs a snapshot.
    Trait{"healing", 20},    // A node stays away until its replicas are rebuilt on the others.
    Trait{"planned", 15},    // Nothing fails. An operator restarts one node after another.
    Trait{"rolling", 15},    // One node after another fails, each when all replicas have returned.
    Trait{"volleys", 12},    // Like rolling, but two or three nodes fail in close succession.
    Trait{"lending", 40},    // Connections move between the event loop and I/O threads.
};

// What the caller fixes. The seed determines the rest.
struct PlanLimits {
  size_t nodes_min = 3;
  size_t nodes_max = 7;
  FaultSet faults = FaultSet::All();        // The allowed faults.
  Time duration = 0;                        // How long clients and faults run. 0: random.
  bool checks_leaders = false;              // See Liveness.
  std::map<std::string, bool> traits = {};  // Traits and workloads that the run has, or lacks.
};

// Returns nullopt if the demanded traits do not go together.
std::optional<Plan> Draw(uint64_t seed, const PlanLimits& limits);
std::string TextOf(const Plan& plan);

}  // namespace sim
