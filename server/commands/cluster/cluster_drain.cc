// CLUSTER DRAIN, UNDRAIN and REBALANCE: what a node holds moves to the others, and how far that is.
#include <algorithm>
#include <string>

#include "server/call/replies.h"
#include "server/commands/api/services.h"
#include "server/commands/cluster/cluster_commands.h"
#include "server/commands/cluster/cluster_enabled.h"

namespace server::commands {
namespace {

std::function<void(std::string error)> OkOrError(SessionCall& call) {
  return
      [answer = call.session.Defer()](const std::string& error) { answer(OkOrErrorReply(error)); };
}

}  // namespace

// Answers when nothing is left there. The node stays a member: CLUSTER FORGET is for one that is
// not to come back.
void ClusterDrain(SessionCall& call) {
  if (!RequireCluster(call)) return;
  call.node.membership.Drain(std::string(call.args[2]), OkOrError(call));
}

void ClusterUndrain(SessionCall& call) {
  if (!RequireCluster(call)) return;
  call.node.membership.Undrain(std::string(call.args[2]), OkOrError(call));
}

void ClusterRebalance(SessionCall& call) {
  if (!RequireCluster(call)) return;
  std::string what(call.args[2]);
  std::transform(what.begin(), what.end(), what.begin(),
                 [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  if (what != "status") return call.reply.Error("ERR syntax error, try CLUSTER REBALANCE STATUS");
  call.node.cluster_status.RebalanceStatus(
      [version = call.session.resp_version,
       answer = call.session.Defer()](const std::string& text) {
        std::string reply;
        resp::Writer(reply, version).Verbatim(text, "txt");
        answer(std::move(reply));
      });
}

}  // namespace server::commands
