// The operator of a run with moves: it keeps asking any node for another number of partitions, for
// a slot's own partition, or for another replication factor. It does not wait for the results.
#pragma once

#include <cstdint>
#include <utility>

#include "server/api/resize_request.h"
#include "tests/simulation/cluster/clients.h"

namespace sim {

class Reshaper {
 public:
  Reshaper(Clients::Environment environment, uint64_t seed)
      : environment_(std::move(environment)), random_(seed) {}

  void Start();  // It stops when the faults do.

 private:
  void Ask();
  server::ResizeRequest Draw(const server::Registry& registry);

  const Clients::Environment environment_;
  Random random_;
};

}  // namespace sim
