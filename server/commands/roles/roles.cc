#include "server/commands/roles/roles.h"

#include "server/api/node_apis.h"
#include "server/api/services.h"
#include "server/call/replies.h"
#include "server/commands/observing/info_selection.h"
#include "server/platform/config/settings.h"

namespace server::commands {
namespace {

raft::Index OwnOffset(const ReplicaSet& set) {
  const ReplicaSet::Member* own = set.Find(set.self);
  return own != nullptr ? own->offset : 0;
}

std::vector<ReplicaSet::Member> ConnectedReplicas(const ReplicaSet& set) {
  if (!set.is_master()) return {};
  std::vector<ReplicaSet::Member> replicas = set.Replicas();
  std::erase_if(replicas, [](const ReplicaSet::Member& replica) { return !replica.up; });
  return replicas;
}

// A leader that has stepped down must not claim to replicate from itself.
ReplicaSet::Member FollowedMaster(const ReplicaSet& set) {
  if (set.master() != nullptr && set.master_id != set.self) return *set.master();
  return {.name = {}, .host = "?"};
}

}  // namespace

ReplicaSet ReplicaSetFor(Services& node, const ClientRoute& client) {
  return ReplicaSetOf(*node.topology(), node.settings(), client, node.roles->Offsets());
}

ReplicaSet PresentedSetFor(Services& node, const ClientRoute& client) {
  ReplicaSet set = ReplicaSetFor(node, client);
  if (!client.master_port) return set;
  set.master_id = set.self;
  set.master_is_up = true;
  return set;
}

bool SeesReplica(const SessionCall& call) {
  return call.sees_one_redis() && !PresentedSetFor(call.node, RouteOf(call.session)).is_master();
}

void NoteRoleQuery(SessionCall& call) { call.session.expects.replica = SeesReplica(call); }

void ReplyRole(SessionCall& call) {
  const ReplicaSet set = PresentedSetFor(call.node, RouteOf(call.session));
  resp::Writer& reply = call.reply;
  if (call.session.origin.sentinel) {
    reply.Array(2);
    reply.Bulk("sentinel");
    reply.Array(1);
    return reply.Bulk(set.name);
  }
  NoteRoleQuery(call);
  const auto offset = static_cast<int64_t>(OwnOffset(set));
  if (!set.is_master()) {
    const ReplicaSet::Member master = FollowedMaster(set);
    reply.Array(5);
    reply.Bulk("slave");
    reply.Bulk(master.host);
    reply.Integer(master.port);
    reply.Bulk(set.master_is_up ? "connected" : "connect");
    return reply.Integer(set.master_is_up ? offset : -1);
  }
  const std::vector<ReplicaSet::Member> replicas = ConnectedReplicas(set);
  reply.Array(3);
  reply.Bulk("master");
  reply.Integer(offset);
  reply.Array(replicas.size());
  for (const ReplicaSet::Member& replica : replicas) {
    reply.Array(3);
    reply.Bulk(replica.host);
    reply.Bulk(std::to_string(replica.port));
    reply.Bulk(std::to_string(replica.offset));
  }
}

// A peer that counts as up was heard within the last second, so its lag in seconds is 0.
std::vector<std::pair<std::string, std::string>> RoleFields(const ReplicaSet& set) {
  const std::string offset = std::to_string(OwnOffset(set));
  std::vector<std::pair<std::string, std::string>> fields = {{"role", "master"}};
  if (!set.is_master()) {
    const ReplicaSet::Member master = FollowedMaster(set);
    fields = {{"role", "slave"},
              {"master_host", master.host},
              {"master_port", std::to_string(master.port)},
              {"master_link_status", set.master_is_up ? "up" : "down"},
              {"master_last_io_seconds_ago", set.master_is_up ? "0" : "-1"},
              {"master_sync_in_progress", "0"},
              {"slave_read_repl_offset", offset},
              {"slave_repl_offset", offset},
              {"slave_priority", "100"},
              {"slave_read_only", "0"},
              {"replica_announced", "1"}};
  }
  const std::vector<ReplicaSet::Member> replicas = ConnectedReplicas(set);
  fields.emplace_back("connected_slaves", std::to_string(replicas.size()));
  for (size_t i = 0; i < replicas.size(); ++i) {
    fields.emplace_back("slave" + std::to_string(i),
                        "ip=" + replicas[i].host + ",port=" + std::to_string(replicas[i].port) +
                            ",state=online,offset=" + std::to_string(replicas[i].offset) +
                            ",lag=0");
  }
  fields.emplace_back("master_replid", set.id.empty() ? std::string(40, '0') : set.id);
  fields.emplace_back("master_repl_offset", offset);
  return fields;
}

// This port may have no password, so it reveals nothing about the data or the machine.
std::string SentinelInfo(const SessionCall& call, const std::vector<std::string>& sections) {
  const auto asked = [&](std::string_view name) {
    return SelectsSection(sections, name, /*by_default=*/true);
  };
  const ReplicaSet set = ReplicaSetFor(call.node, RouteOf(call.session));
  std::string text;
  const auto line = [&text](const std::string& content) { text += content + "\r\n"; };
  if (asked("server")) {
    line("# Server");
    line("redis_version:" + std::string(kCompatibleRedisVersion));
    line("redis_mode:sentinel");
    line("run_id:" + NameOf(*call.node.topology(), set.self));
    line("tcp_port:" + std::to_string(call.node.settings().sentinel_port));
  }
  if (!asked("sentinel")) return text;
  if (!text.empty()) line("");
  line("# Sentinel");
  line(set.master() != nullptr ? "sentinel_masters:1" : "sentinel_masters:0");
  line("sentinel_tilt:0");
  line("sentinel_tilt_since_seconds:-1");
  line("sentinel_running_scripts:0");
  line("sentinel_scripts_queue_length:0");
  line("sentinel_simulate_failure_flags:0");
  if (set.master() == nullptr) return text;
  line("master0:name=" + set.name + ",status=" + (set.master_is_up ? "ok" : "sdown") +
       ",address=" + set.master()->Address() + ",slaves=" + std::to_string(set.Replicas().size()) +
       ",sentinels=" + std::to_string(set.OtherSentinels().size() + 1));
  return text;
}

}  // namespace server::commands
