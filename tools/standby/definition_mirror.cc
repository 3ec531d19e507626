#include "tools/standby/definition_mirror.h"

#include <algorithm>
#include <ranges>
#include <string>
#include <utility>

#include "tools/backup/setup.h"
#include "tools/copier/indexes.h"

namespace standby {
namespace {

server::LinkResult<server::StampedDefinitions> DefinitionsOf(
    ClusterConnection& cluster, const administration::Arguments& arguments) {
  const server::LinkResult<client::Connection*> node = cluster.Connect();
  if (!node) return std::unexpected(node.error());
  auto read = backup::ReadDefinitions(**node, arguments, backup::Defaults::kIncluded);
  if (read) return std::move(*read);
  return std::unexpected(
      cluster.Failed(read.error(), "reading the users, settings, functions and indexes"));
}

// A dropped index takes its aliases and synonyms along, so they are defined again too.
std::vector<client::Words> PlanIndexes(const server::DefiningCommands& wanted,
                                       server::DefiningCommands present) {
  std::vector<client::Words> commands;
  for (const client::Words& each : server::DefiningCommands(present) | std::views::reverse) {
    if (std::ranges::contains(wanted, each)) continue;
    if (copier::DefinesAlias(each)) commands.push_back({"FT.ALIASDEL", each[1]});
    if (!copier::DefinesIndex(each)) continue;
    commands.push_back({"FT.DROPINDEX", each[1]});
    std::erase_if(present, [&each](const client::Words& other) {
      return other[copier::DefinesAlias(other) ? 2 : 1] == each[1];
    });
  }
  for (const client::Words& each : wanted) {
    if (!std::ranges::contains(present, each)) commands.push_back(each);
  }
  return commands;
}

}  // namespace

DefinitionMirror::DefinitionMirror(const administration::Context& context,
                                   const administration::Connector& source)
    : arguments_(context.arguments),
      source_(context, source, "the source"),
      standby_(context, context.connector, "the standby") {}

// The question about the position needs a commit, so a node that is cut off cannot answer it.
server::LinkResult<void> DefinitionMirror::Run(bool precedes_base) {
  const server::LinkResult<server::StandbyView> view = server::ReadStandby(standby_);
  if (!view) return std::unexpected(view.error());
  if (!precedes_base && view->record.state != server::StandbyState::kFollowing) return {};
  server::LinkResult<server::StampedDefinitions> read = DefinitionsOf(source_, arguments_);
  if (!read) return std::unexpected(read.error());
  const server::LinkResult<bool> continues =
      precedes_base ? server::LinkResult<bool>(true) : server::Continues(source_, view->position);
  if (!continues) return std::unexpected(continues.error());
  wanted_ = std::move(*read);
  return *continues ? Apply() : server::LinkResult<void>();
}

server::LinkResult<void> DefinitionMirror::Apply() {
  const auto present = DefinitionsOf(standby_, arguments_);
  if (!present) return std::unexpected(present.error());
  server::LinkResult<Commands> commands = PlanSetup(*present);
  if (!commands) return std::unexpected(commands.error());
  if (!std::ranges::is_permutation(present->libraries, wanted_.libraries)) {
    const server::LinkResult<Commands> functions = PlanFunctions();
    if (!functions) return std::unexpected(functions.error());
    commands->append_range(*functions);
  }
  commands->append_range(PlanIndexes(wanted_.indexes, present->indexes));
  if (commands->empty()) return {};
  const server::LinkResult<server::StandbyView> view = server::ReadStandby(standby_);
  if (!view) return std::unexpected(view.error());
  server::LinkResult<void> status;
  if (!IsStandby(view->record.state)) return status;
  for (const client::Words& command : *commands) {
    const server::LinkResult<client::Reply> reply = standby_.Ask(command);
    if (!reply && status) status = std::unexpected(reply.error());
  }
  return status;
}

// The users that a restore would not change are not deleted either.
server::LinkResult<DefinitionMirror::Commands> DefinitionMirror::PlanSetup(
    const server::StampedDefinitions& present) {
  if (present.fields == wanted_.fields) return Commands();
  const server::LinkResult<client::Reply> setup = standby_.Ask({"OVERVIEW", "SETUP"});
  if (!setup) return std::unexpected(setup.error());
  Commands commands =
      backup::PlanSettings(wanted_.fields, {setup->Get("settings")}, /*is_standby=*/true).commands;
  std::erase_if(commands, backup::LimitsSizes);  // One step holds many of the source's requests.
  backup::TargetUsers users{.own = standby_.user().empty() ? "default" : standby_.user(),
                            .lists = {{}},
                            .configured = setup->Get("configured-users")};
  for (const auto& [field, line] : present.fields) {
    if (field == backup::kUserField) users.lists[0].elements.push_back({.text = line});
  }
  commands.append_range(backup::PlanUsers(wanted_.fields, users).commands);
  const std::vector<std::string> wanted_names = backup::UserNamesIn(wanted_.fields);
  for (const std::string& name : backup::UserNamesIn(present.fields)) {
    if (name != users.own && !std::ranges::contains(wanted_names, name) &&
        !std::ranges::contains(users.configured.elements, name, &client::Reply::text))
      commands.push_back({"ACL", "DELUSER", name});
  }
  return commands;
}

// A library that changes is replaced, so that its functions are never missing.
server::LinkResult<DefinitionMirror::Commands> DefinitionMirror::PlanFunctions() {
  const server::LinkResult<client::Reply> names = source_.Ask({"FUNCTION", "LIST"});
  if (!names) return std::unexpected(names.error());
  const server::LinkResult<client::Reply> present = standby_.Ask({"FUNCTION", "LIST", "WITHCODE"});
  if (!present) return std::unexpected(present.error());
  const auto name_of = [](const client::Reply& each) { return each.Get("library_name").text; };
  const auto code_of = [](const client::Reply& each) { return each.Get("library_code").text; };
  Commands commands;
  for (const client::Reply& library : present->elements) {
    if (!std::ranges::contains(wanted_.libraries, code_of(library)) &&
        !std::ranges::contains(names->elements, name_of(library), name_of))
      commands.push_back({"FUNCTION", "DELETE", name_of(library)});
  }
  for (const std::string& code : wanted_.libraries) {
    if (!std::ranges::contains(present->elements, code, code_of))
      commands.push_back({"FUNCTION", "LOAD", "REPLACE", code});
  }
  return commands;
}

}  // namespace standby
