// The machines of the other region: a single server or a cluster of three, with faults and moves of
// their own. The nemesis knows only the first region, but its loss and delay of packets reach this
// one too.
#pragma once

#include <string>
#include <vector>

#include "tests/simulation/workloads/stage.h"

namespace sim {

class StandbySite {
 public:
  explicit StandbySite(Stage& stage);

  const std::vector<Seat>& seats() const { return seats_; }
  Seat AnySeat() const { return seats_[stage_.random.Below(seats_.size())]; }

  void StartStopped();
  void Disturb();  // Returns when the fault is over.
  void Shutdown();

 private:
  void FormCluster();
  std::string DrawPartitions();
  bool Strike(Fault fault, Machine& machine);

  Stage& stage_;
  std::vector<Seat> seats_;
  bool may_replace_disk_ = false;
};

}  // namespace sim
