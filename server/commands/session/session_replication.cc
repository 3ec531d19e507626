#include "server/commands/session/session_replication.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "server/api/services.h"
#include "server/api/session.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/roles/roles.h"
#include "server/commands/session/session_call.h"
#include "server/commands/session/session_server.h"
#include "server/partition/execution/errors.h"
#include "server/platform/config/settings.h"
#include "server/platform/config/special_values.h"

namespace server::commands {
namespace {

ReplicaState& ReplicaStateOf(Session& session) {
  if (!session.replica) {
    session.replica = std::make_unique<ReplicaState>();
    session.replica->options.host = ClientOrigin::HostOf(session.origin.address);
  }
  return *session.replica;
}

// A file with a part of the keys would pass for a backup. Only `redis-cli --cluster backup` wants
// one, and it lists the nodes first.
bool WantsBackup(const SessionCall& call, const ReplicaOptions& options) {
  return call.node.state.clustered() && options.rdb_only && options.wants_keys &&
         (call.node.settings().one_redis() || !call.session.expects.many_masters);
}

// In the view as one Redis, a node's one stream has all keys.
bool StreamsOtherSlots(const SessionCall& call) {
  return call.node.settings().one_redis() && !call.sees_one_redis() &&
         call.node.topology()->map.partitions() > 1;
}

// Returns the text of an error reply, or an empty string.
std::string SetReplicaOption(std::string_view name, std::string_view value,
                             ReplicaOptions& options) {
  const std::optional<int64_t> number = ParseInteger(value);
  if (EqualsIgnoreCase(name, "listening-port")) {
    if (!number) return std::string(kNotAnInteger);
    options.port = *number;
  } else if (EqualsIgnoreCase(name, "ip-address")) {
    if (!IsHostName(value)) return "ERR REPLCONF ip-address is not a valid host name or address";
    options.host = value;
  } else if (EqualsIgnoreCase(name, "capa")) {
    if (EqualsIgnoreCase(value, "psync2")) options.psync2 = true;
    if (EqualsIgnoreCase(value, "loomcache-incomplete")) options.takes_incomplete = true;
    if (EqualsIgnoreCase(value, "loomcache-base")) options.wants_base = true;
  } else if (EqualsIgnoreCase(name, "version")) {
    // Only Valkey has this option.
    options.valkey_9 = ParseInteger(value.substr(0, value.find('.'))) >= 9;
  } else if (EqualsIgnoreCase(name, "rdb-only")) {
    if (!number) return std::string(kNotAnInteger);
    if (*number != 0 && *number != 1)
      return "ERR value is out of range, value must between 0 and 1";
    options.rdb_only = *number == 1;
  } else if (EqualsIgnoreCase(name, "rdb-filter-only")) {
    if (!value.empty() && !EqualsIgnoreCase(value, "functions"))
      return "ERR Unsupported rdb-filter-only option: " + std::string(value.substr(0, 128));
    options.wants_keys = false;
    options.wants_functions = !value.empty();
  } else {
    return "ERR Unrecognized REPLCONF option: " + std::string(name.substr(0, 128));
  }
  return {};
}

std::string_view RefusalOfSync(const SessionCall& call) {
  if (call.args.size() > 3 && EqualsIgnoreCase(call.args[3], "failover"))
    return "ERR PSYNC FAILOVER is not supported: use CLIENT PAUSE and REPLICAOF NO ONE";

  if (call.session.modes.monitors || call.session.subscriptions.any() ||
      call.session.tracking.tracker)
    return "ERR SYNC and PSYNC are invalid on a connection that receives messages";
  if (call.node.settings().replicaof && !call.node.state.counters.master_link_up)
    return "NOMASTERLINK Can't SYNC while not connected with my master";
  // An empty file would erase the replica's data.
  if (call.node.state.clustered() && !call.node.topology()->formed)
    return "NOMASTERLINK This node is in no cluster yet";
  return {};
}

void ReplyRedisRole(const ReplicationStatus& status, resp::Writer& reply) {
  if (const auto& link = status.link) {
    constexpr std::string_view kStates[] = {"connect", "connecting", "handshake", "sync",
                                            "connected"};
    reply.Array(5);
    reply.Bulk("slave");
    reply.Bulk(link->master.host);
    reply.Integer(link->master.port);
    reply.Bulk(kStates[static_cast<size_t>(link->state)]);
    return reply.Integer(link->state == MasterLinkStatus::State::kConnected ? link->offset : -1);
  }
  std::vector<ReplicationStatus::Replica> online = status.replicas;
  std::erase_if(online, [](const auto& replica) { return replica.state != "online"; });
  reply.Array(3);
  reply.Bulk("master");
  reply.Integer(status.offset);
  reply.Array(online.size());
  for (const ReplicationStatus::Replica& replica : online) {
    reply.Array(3);
    reply.Bulk(replica.host);
    reply.Bulk(replica.port);
    reply.Bulk(replica.offset);
  }
}

}  // namespace

void ReplConf(SessionCall& call) {
  if (call.args.size() % 2 == 0) return call.reply.Error(kSyntaxError);
  for (size_t i = 1; i < call.args.size(); i += 2) {
    const bool acknowledges = EqualsIgnoreCase(call.args[i], "ack");
    // These two have no reply, which would leave a gap in the reply to EXEC.
    if (!call.session.multi.executing &&
        (acknowledges || EqualsIgnoreCase(call.args[i], "getack"))) {
      const std::optional<int64_t> offset = ParseInteger(call.args[i + 1]);
      const bool has_synced =
          i + 3 < call.args.size() && EqualsIgnoreCase(call.args[i + 2], "fack");
      const int64_t synced = has_synced ? ParseInteger(call.args[i + 3]).value_or(-1) : -1;
      if (acknowledges && offset && call.session.is_replica())
        call.node.replication.OnReplicaAcknowledged(call.session.address, *offset, synced);
      return;
    }
    const std::string error =
        SetReplicaOption(call.args[i], call.args[i + 1], ReplicaStateOf(call.session).options);
    if (!error.empty()) return call.reply.Error(error);
  }
  call.reply.Ok();
}

void Sync(SessionCall& call) {
  ReplicaState& replica = ReplicaStateOf(call.session);
  if (const std::string_view error = RefusalOfSync(call); !error.empty())
    return call.reply.Error(error);
  SyncRequest request{.client = call.session.address,
                      .options = replica.options,
                      .is_backup = WantsBackup(call, replica.options)};
  if (!request.is_backup && StreamsOtherSlots(call)) {
    return call.reply.Error(
        "ERR This node streams the keys of all slots: connect the replica to its other port");
  }
  if (call.args.size() > 1) {
    const std::optional<int64_t> next = ParseInteger(call.args[2]);
    if (!next) return call.reply.Error(kNotAnInteger);
    request.psync = true;
    request.id = call.args[1];
    request.offset = std::max<int64_t>(*next, 0) - 1;
  }
  replica.attached = true;
  call.session.modes.reply = ReplyMode::kOff;  // A reply would corrupt the stream.
  call.node.replication.AddReplica(std::move(request));
}

void ReplicaOf(SessionCall& call) {
  const bool promotes =
      EqualsIgnoreCase(call.args[1], "no") && EqualsIgnoreCase(call.args[2], "one");
  if (call.node.state.clustered()) {
    if (!promotes) {
      return call.reply.Error(
          "ERR REPLICAOF not allowed in cluster mode: use loomcache-copy-from-redis --follow");
    }
    // Scripts send this to a master to make sure that it is one.
    if (!SeesReplica(call)) return call.reply.Ok();
    return call.reply.Error("ERR Raft elects the master; to change it, use SENTINEL FAILOVER " +
                            call.node.settings().sentinel_master_name +
                            ", or FAILOVER on the master");
  }
  if (promotes) return call.node.replication.ReplicaOf(std::nullopt, call.session.Defer());
  const auto master = ParseMasterAddress(call.args[1], call.args[2]);
  if (!master) return call.reply.Error("ERR " + master.error());
  call.node.replication.ReplicaOf(*master, call.session.Defer());
}

void Role(SessionCall& call) {
  if (call.sees_one_redis()) return ReplyRole(call);
  call.node.replication.DescribeReplication(
      [answer = call.session.Defer()](const ReplicationStatus& status) {
        std::string out;
        resp::Writer reply(out, 2);
        ReplyRedisRole(status, reply);
        answer(std::move(out));
      });
}

}  // namespace server::commands
