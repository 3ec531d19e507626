#include "server/client/flushed_definitions.h"

#include <utility>
#include <vector>

#include "base/ascii.h"
#include "server/call/family.h"
#include "server/call/numbers.h"

namespace server {
namespace {

std::vector<DefinitionChange> DeletionsIn(const DefinitionSet& present) {
  std::vector<DefinitionChange> deletions;
  for (const Family* family : AllFamilies()) {
    if (family->definitions.empty()) continue;
    for (std::string& name : present.NamesWith(family->definitions))
      deletions.push_back({std::move(name), std::nullopt});
  }
  return deletions;
}

bool FlushesFirstDatabase(const Command& command, const auto& args, int64_t database) {
  const Verb verb = command.verb();
  if (verb != Verb::kFlushAll && (verb != Verb::kFlushDatabase || database != 0)) return false;
  return args.size() == 1 || (args.size() == 2 && (base::EqualsIgnoreCase(args[1], "sync") ||
                                                   base::EqualsIgnoreCase(args[1], "async")));
}

// A transaction with watched keys may not run.
bool TransactionFlushes(const Session& session) {
  const MultiState& multi = session.multi;
  if (multi.failed || !multi.watched.empty()) return false;
  int64_t database = session.database;
  for (const QueuedCommand& queued : multi.queued) {
    if (queued.command->verb() == Verb::kSelect)
      database = commands::ParseInteger(queued.args[1]).value_or(database);
    if (FlushesFirstDatabase(*queued.command, queued.args, database)) return true;
  }
  return false;
}

}  // namespace

bool FlushesDefinitions(const ShardState& state, const Session& session, const Command& command,
                        Args args) {
  const bool flushes = session.multi.open
                           ? command.verb() == Verb::kExec && TransactionFlushes(session)
                           : FlushesFirstDatabase(command, args, session.database);
  return flushes && !DeletionsIn(*state.counters.definitions.Get()).empty();
}

std::function<void()> DeleteFlushedDefinitions(Services& services,
                                               std::function<void(std::string error)> done) {
  const DefinitionsPtr before = services.state.counters.definitions.Get();
  services.config.ChangeDefinitions(DeletionsIn,
                                    [&services, done = std::move(done)](const std::string& error) {
                                      services.scheduler.Defer([done, error] { done(error); });
                                    });
  const auto restore = [before](const DefinitionSet& present) {
    std::vector<DefinitionChange> changes = DeletionsIn(*before);
    std::erase_if(changes,
                  [&](const auto& change) { return present.Find(change.name) != nullptr; });
    for (DefinitionChange& change : changes) change.bytes = before->Find(change.name)->bytes;
    return changes;
  };
  return [&services, restore] {
    services.config.ChangeDefinitions(restore, [](const std::string&) {});
  };
}

}  // namespace server
