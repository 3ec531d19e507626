// The clients of a simulated cluster. Each sends one request or a pipeline to the presumed leaders,
// follows MOVED and times out. Requests and replies are recorded as a history.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "discovery/partition_map.h"
#include "tests/simulation/cluster/client_link.h"
#include "tests/simulation/cluster/workload.h"
#include "tests/simulation/linearizability/history.h"

namespace sim {

class Clients {
 public:
  struct Environment {
    EventQueue& queue;
    Journal& journal;
    const Plan& plan;
    std::function<SimNode&(Seat)> node;
    std::function<void(const std::string& what)> violation;
  };
  struct Counts {
    uint64_t sessions = 0;
    uint64_t asked = 0;
    uint64_t done = 0;
    uint64_t not_executed = 0;
    uint64_t unknown = 0;
  };

  Clients(Environment environment, uint64_t seed);

  void Start();
  void Stop() { stopped_ = true; }  // Starts no new operations.
  const linearizability::History& history() const { return history_; }
  const Counts& counts() const { return counts_; }

  // Writes and reads in a partition until that succeeds, then calls `done`. Used at the end of a
  // run.
  void Probe(uint32_t partition, std::function<void()> done, uint64_t key_number = 0);
  // Reads every checked object, so that the history ends with the final state. Calls `done` after
  // the last reply.
  void ReadAll(std::function<void()> done);

 private:
  struct Operation {
    size_t client;
    Request request;
    uint32_t partition;
    size_t recorded;                 // Its index in the history, or kUnrecorded.
    std::weak_ptr<ClientLink> link;  // It carries the last attempt.
    int hops = 0;
    bool under_way = false;  // An attempt was sent and not answered.
    bool finished = false;
    bool patient = false;  // The run's own operations retry forever.
    std::function<void(linearizability::Outcome, const std::string& reply)> then;
  };
  struct Manner {
    bool only_reads = false;
    uint64_t pipeline_max = 1;
    uint64_t wanders_percent = 0;  // The chance of sending an operation to a random node.
    uint64_t leaves_percent = 70;  // The chance of switching nodes after a timeout.
  };
  using OperationPtr = std::shared_ptr<Operation>;
  static constexpr size_t kUnrecorded = SIZE_MAX;

  void DrawManners();
  OperationPtr New(size_t client, Request request);
  Time NextAtWork(Time at) const;
  void Next(size_t client);
  void Begin(const OperationPtr& operation);
  void Send(const OperationPtr& operation);
  std::shared_ptr<ClientLink> LinkFor(const Operation& operation, Seat to);
  void OnReplies(const OperationPtr& operation, Seat from, const std::vector<std::string>& replies);
  void Retry(const OperationPtr& operation, Time delay);
  void Finish(const OperationPtr& operation, linearizability::Outcome outcome,
              const std::string& reply);
  Time Delay() { return static_cast<Time>(random_.Between(100, 2000)); }
  Seat& ViewOf(size_t client, uint32_t partition);

  const Environment environment_;
  Random random_;
  const discovery::PartitionMap map_;  // While slots move, it divides them finer than the cluster.
  Workload workload_;
  std::map<std::pair<size_t, uint32_t>, Seat> views_;
  std::map<std::pair<size_t, Seat>, std::shared_ptr<ClientLink>> links_;
  std::vector<Manner> manners_;  // By client; the run itself is client 0.
  linearizability::History history_;
  Counts counts_;
  int64_t stamp_ = 0;  // Orders calls and returns.
  bool stopped_ = false;
};

}  // namespace sim
