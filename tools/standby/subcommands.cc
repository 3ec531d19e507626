#include "tools/standby/subcommands.h"

#include <string>

namespace standby {
namespace {

constexpr administration::Option kMirrorOptions[] = {
    {"no-users", "", "Leave the standby's users alone"},
    {"no-settings", "", "Leave the standby's settings alone"}};

constexpr administration::Option kRejoinOptions[] = {
    {"output", "FILE", "Where to save the writes that SOURCE lacks; default a dated name"}};

constexpr std::string_view kAboutSource =
    "SOURCE is an address, which gets the same login and TLS options, or a URL with its own.";

constexpr administration::Subcommand kRows[] = {
    {"follow", "SOURCE", 1, 1, "Keep this cluster a standby of SOURCE, and keep running",
     kAboutSource, kMirrorOptions, Follow},
    {"promote",
     "",
     0,
     0,
     "Let this standby take writes, after the loss of its source",
     "It says how much may be missing.",
     {},
     Promote},
    {"switchover", "SOURCE", 1, 1, "Let this standby and SOURCE change places, without any loss",
     kAboutSource, kMirrorOptions, SwitchOver},
    {"rejoin", "SOURCE", 1, 1, "Give up this cluster's data, so that it can follow SOURCE",
     kAboutSource, kRejoinOptions, Rejoin},
};

// A single server has no id but that of its process.
server::LinkResult<std::string> IdentityOf(ClusterConnection& cluster) {
  const server::LinkResult<client::Reply> status = cluster.Ask({"OVERVIEW", "STATUS", "BRIEF"});
  if (!status) return std::unexpected(status.error());
  if (const std::string& id = status->Get("cluster").Get("id").text; !id.empty()) return id;
  return cluster.Ask({"INFO", "server"}).transform([](const client::Reply& info) {
    return client::ParseInfo(info.text)["run_id"];
  });
}

}  // namespace

std::span<const administration::Subcommand> Subcommands() { return kRows; }

Result<administration::Connector> ConnectorOfSource(administration::Context& context) {
  administration::Connector connector(context.terminal);
  Status status = connector.ConfigureSource(context.arguments, context.arguments.operands[0]);
  if (!status) return std::unexpected(status.error());
  // These ask for a password, which the copies of the connectors then have.
  if (const auto node = context.connector.Connect(); !node) return std::unexpected(node.error());
  if (const auto node = connector.Connect(); !node)
    return Fail("SOURCE: " + node.error().message, node.error().kind);

  ClusterConnection source(context, connector, "the source");
  ClusterConnection own(context, context.connector, "this cluster");
  const server::LinkResult<std::string> source_id = IdentityOf(source);
  const server::LinkResult<std::string> own_id = source_id ? IdentityOf(own) : source_id;
  if (!own_id) return Fail(own_id.error().what);
  if (*own_id == *source_id) return Fail("SOURCE and --address name the same cluster");
  const server::StandbyPosition nobody{server::NewReaderName(source), {.positions = {{}}}};
  if (const auto asked = server::Continues(source, nobody); !asked) return Fail(asked.error().what);
  return connector;
}

}  // namespace standby
