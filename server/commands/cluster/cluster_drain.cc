// CLUSTER DRAIN, UNDRAIN and REBALANCE: moving replicas between nodes, and reporting the progress.
#include <string>

#include "base/ascii.h"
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

// Replies once the node holds no replica. It stays a member until CLUSTER FORGET removes it.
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
  if (!base::EqualsIgnoreCase(call.args[2], "status")) {
    return call.reply.Error("ERR syntax error, try CLUSTER REBALANCE STATUS");
  }
  call.node.cluster_status.RebalanceStatus(
      [version = call.session.resp_version,
       answer = call.session.Defer()](const std::string& text) {
        std::string reply;
        resp::Writer(reply, version).Verbatim(text, "txt");
        answer(std::move(reply));
      });
}

}  // namespace server::commands
