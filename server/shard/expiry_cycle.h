// Looks for expired keys `hz` times a second. While it finds many, it continues in every tick with
// a fifth of a core; Redis's slow cycle takes up to a quarter.
#pragma once

#include <cstdint>

#include "server/host/host_table.h"
#include "server/shard/shard_loop.h"

namespace server {

class ExpiryCycle {
 public:
  ExpiryCycle(ShardLoop& loop, HostTable& hosts) : loop_(loop), hosts_(hosts) {}

  void Tick();
  bool behind() const { return behind_; }
  // Whether the last cycle has seen keys that may expire.
  bool has_deadlines() const { return has_deadlines_; }
  // The estimated share of expired keys among those with a deadline.
  double stale_share() const { return stale_share_; }

 private:
  void RunCycle();

  ShardLoop& loop_;
  HostTable& hosts_;
  uint64_t last_cycle_ = 0;
  bool behind_ = false;  // The last cycle ran out of time.
  bool has_deadlines_ = false;
  size_t next_host_ = 0;
  double stale_share_ = 0;
};

}  // namespace server
