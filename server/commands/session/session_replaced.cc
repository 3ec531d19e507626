#include "server/commands/session/session_replaced.h"

#include <string>

#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/commands/api/services.h"
#include "server/commands/standalone/roles.h"

namespace server::commands {

void NoReplicationStream(SessionCall& call) {
  call.reply.Error("ERR " + UpperName(call.command.name) +
                   " is not supported: every partition is replicated by Raft and there is no "
                   "replication stream to follow; add nodes to the cluster instead");
}

void ReplicaOf(SessionCall& call) {
  // Scripts send this to a master to make sure that it is one.
  if (EqualsIgnoreCase(call.args[1], "no") && EqualsIgnoreCase(call.args[2], "one")) {
    const bool follows =
        call.node.standalone != nullptr && !ReplicaSetFor(call.node, {}).is_master();
    return follows ? NoFailover(call) : call.reply.Ok();
  }
  call.reply.Error(
      "ERR REPLICAOF is not supported: every partition is replicated by Raft; set cluster-enabled "
      "yes, seeds and replication-factor");
}

void NoFailover(SessionCall& call) {
  if (call.node.standalone != nullptr) {
    return call.reply.Error("ERR Raft elects the master; to change it, use SENTINEL FAILOVER " +
                            call.node.settings().sentinel_master_name);
  }
  call.reply.Error(
      "ERR FAILOVER is not supported: Raft elects the leader of every partition by itself, and "
      "SHUTDOWN hands leadership over first");
}

void NoModules(SessionCall& call) { call.reply.Error("ERR Modules are not supported"); }

void ModuleList(SessionCall& call) { call.reply.Array(0); }

}  // namespace server::commands
