// The clients that push unique elements to a few lists and take them with BLPOP, through any node.
// A pop names one list or several, which are usually in different partitions.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/queue_checker.h"

namespace sim {

class QueueClients {
 public:
  explicit QueueClients(Stage& stage);

  void Start();
  // Reads what is left in the lists, retrying until that succeeds. All pops must have ended.
  void ReadAll(const std::function<void()>& done);

  const QueueHistory& history() const { return history_; }

 private:
  using Link = std::shared_ptr<ClientLink>;
  // Gets null if the connection has broken, or the client has left.
  using Then = std::function<void(const linearizability::RespValue* reply)>;

  void Next(bool pushes, Link link);
  void Push(const Link& link, const std::function<void()>& next);
  void Pop(const Link& link, const std::function<void()>& next);
  void Ask(const Link& link, const std::vector<Words>& commands, Time timeout, Then then);
  Time now() const { return stage_.now(); }

  Stage& stage_;
  Random& random_ = stage_.random;
  Words lists_;
  QueueHistory history_;
};

}  // namespace sim
