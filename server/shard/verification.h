// Compares the replicas of a shard's partitions, for CLUSTER VERIFY and verify-interval.
#pragma once

#include <cstdint>
#include <functional>

#include "server/host/host_table.h"
#include "server/shard/shard_loop.h"

namespace server {

class Verification {
 public:
  using Done = std::function<void(const Verifier::Outcome&)>;

  Verification(ShardLoop& loop, HostTable& hosts) : loop_(loop), hosts_(hosts) {}

  void Start(uint32_t partition, const Done& done);
  // Starts at most one pass. The first passes are spread over the first interval.
  void StartDue();
  // Call it every millisecond. Returns false if no digest is being computed.
  bool Advance();

 private:
  void StartPass(PartitionHost& host, int tries, const Done& done);
  void Record(PartitionHost& host, const Verifier::Outcome& outcome);

  ShardLoop& loop_;
  HostTable& hosts_;
};

}  // namespace server
