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
#include "tests/simulation/linearizability/history.h"
#include "tests/simulation/workloads/client_link.h"
#include "tests/simulation/workloads/requests.h"

namespace sim {

class Clients {
 public:
  explicit Clients(Stage& stage);

  void Start();
  const linearizability::History& history() const { return history_; }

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

  Stage& stage_;
  Random& random_ = stage_.random;
  const discovery::PartitionMap map_;  // While slots move, it divides them finer than the cluster.
  Requests workload_;
  std::map<std::pair<size_t, uint32_t>, Seat> views_;
  std::map<std::pair<size_t, Seat>, std::shared_ptr<ClientLink>> links_;
  std::vector<Manner> manners_;  // By client; the run itself is client 0.
  linearizability::History history_;
  int64_t stamp_ = 0;  // Orders calls and returns.
};

}  // namespace sim
