// The course of a seed's run.
#pragma once

#include "tests/simulation/cluster/sim_cluster.h"

namespace sim {

// Starts the nodes, runs the plan's workloads under its faults, ends the faults, and checks that
// everything finishes. The results are the cluster's violation, tally and journal.
void Run(SimCluster& cluster);

}  // namespace sim
