// Puts a Question to this node and to all peers that can answer, in every view.
//
// No Raft group takes part, so the question is answered even in a cluster that has lost its
// majority.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "server/api/ask_peers.h"
#include "server/commands/overview/overview_api.h"

namespace server::overview {

struct SlowCommand {
  uint64_t id = 0;
  uint64_t time_s = 0;
  uint64_t duration_us = 0;
  std::vector<std::string> args;
  std::string client;
  std::string client_name;

  static auto Fields(auto& self) {
    return std::tie(self.id, self.time_s, self.duration_us, self.args, self.client,
                    self.client_name);
  }
};

struct SlowCommands {
  std::vector<SlowCommand> commands;
  std::vector<std::string> users;  // One for each command.

  static auto Fields(auto& self) { return std::tie(self.commands, base::kMayEnd, self.users); }
};

using OnAnswer = std::function<void(std::string packed)>;
using Answers = NodeAnswers;  // Packed.

// `done` runs on the calling shard. A peer that is silent for two seconds is left out.
// services.overviews must not be null.
void AskNodes(Services& services, const Question& question, std::function<void(Answers)> done);
void AskOtherNodes(Services& services, const Question& question,
                   const std::function<void(Answers)>& done);

}  // namespace server::overview
