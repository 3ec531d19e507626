// The clients that push unique elements to a few lists and take them with BLPOP, through any node.
// A pop names one list or several, which are usually in different partitions.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/cluster/connector.h"
#include "tests/simulation/cluster/queue_checker.h"

namespace sim {

class QueueClients {
 public:
  QueueClients(Clients::Environment environment, uint64_t seed);

  void Start();
  void Stop() { stopped_ = true; }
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
  Time now() const { return environment_.queue.now(); }

  const Clients::Environment environment_;
  Connector connector_;
  Random& random_ = connector_.random();
  Words lists_;
  QueueHistory history_;
  bool stopped_ = false;
};

}  // namespace sim
