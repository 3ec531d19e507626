// Lets a session command build its reply from the observations of all shards.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/commands/api/services.h"
#include "server/commands/observing/observations.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

// `take` runs on each shard's thread. `reply` then runs on this thread with all results.
template <typename Part>
void AskShards(SessionCall& call, std::function<Part(Observations&)> take,
               std::function<void(resp::Writer&, std::vector<Part>)> reply) {
  auto parts = std::make_shared<std::vector<Part>>(call.node.state.shards);
  call.node.reports.Observe([parts, take = std::move(take)](
                                size_t shard, Observations& own) { (*parts)[shard] = take(own); },
                            [parts, reply = std::move(reply), answer = call.session.Defer(),
                             version = call.reply.version()] {
                              std::string out;
                              resp::Writer writer(out, version);
                              reply(writer, std::move(*parts));
                              answer(std::move(out));
                            });
}

}  // namespace server::commands
