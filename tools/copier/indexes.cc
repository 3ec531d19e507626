#include "tools/copier/indexes.h"

#include <algorithm>

#include "server/transfer/redis/defining_commands.h"
#include "server/transfer/redis/load_errors.h"

namespace copier {
namespace {

server::DefiningCommands CommandsIn(const Reply& list) {
  server::DefiningCommands commands;
  for (const Reply& command : list.elements) {
    Words& words = commands.emplace_back();
    for (const Reply& word : command.elements) words.push_back(word.text);
  }
  return commands;
}

Result<Reply> AskForIndexes(Source& source) {
  const Result<Source::Masters> masters = source.FindMasters();
  const Address& node =
      masters && !masters->empty() ? masters->begin()->first : source.url().address;
  return source.Call(node,
                     source.is_loomcache() ? Words{"FT._LIST", "DEFINITIONS"} : Words{"FT._LIST"});
}

}  // namespace

Result<server::DefiningCommands> ListDefinitions(Target& target) {
  const Result<Reply> list = target.RunOnAny({"FT._LIST", "DEFINITIONS"});
  if (!list) return tl::unexpected(list.error());
  return CommandsIn(*list);
}

Status Define(Target& target, const Words& command) {
  const Result<Reply> reply = target.RunOnAny(command);
  if (reply) return {};
  if (reply.error().code == Code::kRefused) {
    const Result<server::DefiningCommands> present = ListDefinitions(target);
    if (present && std::ranges::count(*present, command) > 0) return {};
  }
  return tl::unexpected(reply.error());
}

void InstallIndexes(const server::DefiningCommands& commands, Target& target, Report& report) {
  const auto label = [](const std::string& name) {
    return "search index " + server::QuotedExcerpt(name);
  };
  for (const Words& command : commands) {
    if (report.stopped()) return;
    if (DefinesAlias(command) && report.failed_others.contains(label(command[2]))) {
      report.failed_others[label(command[1])] = "it is an alias of an index that was not copied";
      continue;
    }
    const Status defined = Define(target, command);
    if (!defined && defined.error().code == Code::kRefused) {
      report.failed_others[label(command[1])] = defined.error().what;
    } else {
      report.Check(defined);
    }
  }
}

void CopyIndexes(Source& source, Target& target, Report& report) {
  if (report.stopped()) return;
  const Result<Reply> list = AskForIndexes(source);
  if (!list && HasCode(list.error(), "ERR")) return;  // It has no search.
  if (!list) return Warn("search indexes are not copied, if there are any: " + list.error().what);
  if (!source.is_loomcache()) {
    for (const Reply& name : list->elements) {
      Warn("the search index " + server::QuotedExcerpt(name.text) +
           " is not copied: run FT.CREATE on the new server");
    }
    return;
  }
  const server::DefiningCommands commands = CommandsIn(*list);
  server::DefinitionSet checked;  // The source must not make us run any other command.
  for (const Words& command : commands) {
    if (const std::string error = server::ImportDefinition(command, checked); !error.empty())
      return report.Stop("the old server: " + error);
  }
  InstallIndexes(commands, target, report);
}

}  // namespace copier
