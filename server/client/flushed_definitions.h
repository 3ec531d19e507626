// As in Redis, a client's flush of database 0 drops the search indexes. They are definitions of
// the cluster, so they are deleted in a step of their own, before the flush runs.
#pragma once

#include <functional>
#include <string>

#include "server/client/session_context.h"

namespace server {

constexpr bool MayFlush(const Command& command) {
  const Verb verb = command.verb();
  return verb == Verb::kFlushAll || verb == Verb::kFlushDatabase || verb == Verb::kExec;
}

// Whether the command, or the transaction that it starts, is certain to flush database 0, and there
// are definitions to delete.
bool FlushesDefinitions(const ShardState& state, const Session& session, const Command& command,
                        Args args);
// `done` gets the text of an error reply, or an empty string. It never runs at once. Returns a
// function that puts the definitions back, for a flush that then fails.
std::function<void()> DeleteFlushedDefinitions(Services& services,
                                               std::function<void(std::string error)> done);

}  // namespace server
