#include "tools/copier/indexes.h"

#include <algorithm>

#include "server/transfer/redis/load_errors.h"

namespace copier {
namespace {

Result<Reply> AskForIndexes(Source& source) {
  const Result<Source::Masters> masters = source.FindMasters();
  const Address& node =
      masters && !masters->empty() ? masters->begin()->first : source.url().address;
  return source.Call(node,
                     source.is_loomcache() ? Words{"FT._LIST", "DEFINITIONS"} : Words{"FT._LIST"});
}

}  // namespace

server::DefiningCommands CommandsIn(const Reply& list) {
  server::DefiningCommands commands;
  for (const Reply& command : list.elements) {
    Words& words = commands.emplace_back();
    for (const Reply& word : command.elements) words.push_back(word.text);
  }
  return commands;
}

Result<server::DefiningCommands> ListDefinitions(Target& target) {
  const Result<Reply> list = target.RunOnAny({"FT._LIST", "DEFINITIONS"});
  if (!list) return std::unexpected(list.error());
  return CommandsIn(*list);
}

Status Define(Target& target, const Words& command) {
  const Result<Reply> reply = target.RunOnAny(command);
  if (reply) return {};
  if (reply.error().code == Code::kRefused) {
    const Result<server::DefiningCommands> present = ListDefinitions(target);
    if (present && std::ranges::count(*present, command) > 0) return {};
  }
  return std::unexpected(reply.error());
}

bool FollowIndexes(const Command& command, server::SourceIndexes& indexes) {
  if (command.Is({"flushall"}) || (command.IsFlush() && command.database == 0)) indexes.Flush();
  if (!server::ChangesIndexes(command.words[0])) return false;
  indexes.Apply(command.words);
  return true;
}

void InstallIndexes(const server::SourceIndexes& indexes, Target& target, Report& report) {
  const auto label = [](const std::string& name) {
    return "search index " + server::QuotedExcerpt(name);
  };
  for (const Words& command : indexes.Commands()) {
    if (report.stopped()) return;
    if (DefinesAlias(command) && report.failed_others.contains(label(command[2]))) {
      report.failed_others[label(command[1])] = "it is an alias of an index that was not copied";
      continue;
    }
    if (report.failed_others.contains(label(command[1]))) continue;  // Its synonyms.
    const Status defined = Define(target, command);
    if (!defined && defined.error().code == Code::kRefused) {
      report.failed_others[label(command[1])] = defined.error().what;
    } else {
      report.Check(defined);
    }
  }
  for (const auto& [name, why] : indexes.refusals()) {
    std::string& reasons = report.failed_others[label(name)];
    reasons += (reasons.empty() ? "" : "; ") + why;
  }
}

void CopyIndexes(Source& source, const server::SourceIndexes& streamed, Target& target,
                 Report& report) {
  if (!source.is_loomcache()) InstallIndexes(streamed, target, report);
  if (report.stopped()) return;
  const Result<Reply> list = AskForIndexes(source);
  if (!list && HasCode(list.error(), "ERR")) return;  // It has no search.
  if (!list) return Warn("search indexes may be missing, if there are any: " + list.error().what);
  if (!source.is_loomcache()) {
    for (const Reply& name : list->elements) {
      if (streamed.Mentions(name.text)) continue;
      Warn("the search index " + server::QuotedExcerpt(name.text) +
           " is not copied: run FT.CREATE on the new server");
    }
    return;
  }
  server::SourceIndexes checked;  // The source must not make us run any other command.
  for (const Words& command : CommandsIn(*list)) checked.Define(command);
  InstallIndexes(checked, target, report);
}

}  // namespace copier
