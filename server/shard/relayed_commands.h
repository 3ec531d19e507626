// Runs session commands such as CLIENT LIST on the other nodes, and those of other nodes here. It
// belongs to the home shard.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/api/services.h"
#include "server/cluster/relay.h"

namespace server {

class RelayedCommands {
 public:
  using Send = std::function<void(raft::NodeId to, const RelayMessage& message)>;

  RelayedCommands(Services& services, Send send) : services_(services), send_(std::move(send)) {}

  // `done` gets the replies that have arrived once all `nodes` have answered, or after a timeout.
  void Ask(const std::vector<raft::NodeId>& nodes, const RelayApi::Question& question,
           RelayApi::Done done);
  void OnQuestion(raft::NodeId from, const RelayMessage& message);
  void OnAnswer(raft::NodeId from, const RelayMessage& message);
  // Stops waiting for the nodes that are not among these, and ends overdue questions.
  void Check(const std::vector<raft::NodeId>& reachable);

 private:
  struct Open {
    std::set<raft::NodeId> missing;
    std::vector<std::string> replies;
    uint64_t deadline_ms = 0;  // Slow clock.
    RelayApi::Done done;
  };

  void Finish(uint64_t number);

  Services& services_;
  const Send send_;
  std::map<uint64_t, Open> open_;
  uint64_t last_number_ = 0;
};

}  // namespace server
