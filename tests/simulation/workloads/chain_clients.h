// The clients that write and read chains (tests/simulation/linearizability/chain_checker.h) through
// any node.
//
// Besides writers and observers that run freely, one pair stages the race that a read of several
// keys must survive: its keys have long been unchanged, one of its messages is held up, and a write
// and perhaps a change of leader pass it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "tests/simulation/linearizability/chain_workload.h"
#include "tests/simulation/machine/network.h"
#include "tests/simulation/workloads/client.h"

namespace sim {

class ChainClients {
 public:
  explicit ChainClients(Stage& stage);

  void Start();
  // Reads all chains, retrying each read until it succeeds.
  void ReadAll(const std::function<void()>& done);

  const linearizability::ChainHistory& history() const { return workload_.history(); }

 private:
  using Link = std::shared_ptr<ClientLink>;
  using Pipeline = linearizability::ChainWorkload::Pipeline;
  using Then = std::function<void(bool succeeded)>;

  // Clients 1 to `writers_` write. Writer 0 belongs to the staged race.
  void Next(size_t client, Link link);
  void SendAndLeave(const Link& link, const Pipeline& pipeline);
  void StageRace();
  void HandOver(Seat from);
  void ReadUntilDone(size_t chain, const std::function<void()>& done);
  // Calls `then` after the last reply or a timeout. Later replies are still recorded.
  void Send(const Link& link, Pipeline pipeline, Then then);
  Time now() const { return stage_.now(); }

  Stage& stage_;
  Random& random_ = stage_.random;
  const size_t writers_ = random_.Between(1, 2);
  linearizability::ChainWorkload workload_;
};

}  // namespace sim
