// Collects an encoded value from every healthy peer, in every view.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "server/api/services.h"

namespace server {

using NodeAnswers = std::map<raft::NodeId, std::string>;

// The peers run the command `args`, whose handler replies with PeerAnswerOf. `done` runs on the
// calling shard. A peer that replies with an error or not in time is left out.
void AskPeers(Services& services, std::vector<std::string> args,
              const std::function<void(NodeAnswers)>& done);
std::string PeerAnswerOf(raft::NodeId self, const std::string& value);

}  // namespace server
