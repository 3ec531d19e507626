#include "server/commands/roles/sentinel.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "server/api/node_apis.h"
#include "server/api/services.h"
#include "server/call/access.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/commands/docs/help.h"
#include "server/commands/roles/roles.h"
#include "server/platform/config/settings.h"

namespace server::commands {
namespace {

using InstanceFields = std::vector<std::pair<std::string_view, std::string>>;
using SetCondition = std::function<bool(const ReplicaSet&)>;
using SetReply = std::function<void(const ReplicaSet&, resp::Writer&)>;

// False after an error reply. Tools take "unknown command" to mean that this is no Sentinel.
bool RequireSentinel(SessionCall& call) {
  if (call.sees_one_redis()) return true;
  call.reply.Error(
      "ERR unknown command 'sentinel': it needs a port that shows a cluster as one Redis "
      "('cluster-view one-redis')");
  return false;
}

bool RequireMasterName(SessionCall& call) {
  if (!RequireSentinel(call)) return false;
  if (call.args[2] == call.node.settings().sentinel_master_name) return true;
  call.reply.Error("ERR No such master with that name");
  return false;
}

void PollUntil(Services& node, const SetCondition& ready, int64_t left_ms,
               const std::function<void()>& done) {
  constexpr int64_t kPollMs = 10;
  // Followers learn of a new leader just before it reports role:master, which clients verify.
  constexpr int64_t kSettleMs = 20;
  if (left_ms <= 0 || ready(ReplicaSetFor(node, {}))) return node.scheduler.After(kSettleMs, done);
  node.scheduler.After(
      kPollMs, [&node, ready, left_ms, done] { PollUntil(node, ready, left_ms - kPollMs, done); });
}

void Disconnect(Services& node, uint64_t client) {
  node.clients.ForEachSession(
      [client](Session& session, std::string&) {
        if (session.id == client) session.Close();
      },
      [](const std::string&) {});
}

// Replies once the replica set is `ready`, or after the timeout. If `answerable` is given and does
// not hold by then, it closes the connection instead.
void ReplyWhen(SessionCall& call, const SetCondition& ready, int64_t timeout_ms,
               const SetReply& write, const SetCondition& answerable = {}) {
  const ClientRoute route = RouteOf(call.session);
  if (const ReplicaSet set = ReplicaSetFor(call.node, route); ready(set))
    return !answerable || answerable(set) ? write(set, call.reply) : call.session.CloseAfterReply();
  PollUntil(call.node, ready, timeout_ms,
            [&node = call.node, route, write, answerable, client = call.session.id,
             version = call.reply.version(), answer = call.session.Defer()] {
              const ReplicaSet set = ReplicaSetFor(node, route);
              if (answerable && !answerable(set)) return Disconnect(node, client);
              std::string reply;
              resp::Writer writer(reply, version);
              write(set, writer);
              answer(std::move(reply));
            });
}

// A client that is told of no master backs off, often for longer than the election takes.
void ReplyAfterElection(SessionCall& call, const SetReply& write,
                        const SetCondition& answerable = {}) {
  const auto decided = [](const ReplicaSet& set) { return set.master_is_up || !set.has_quorum(); };
  ReplyWhen(call, decided, call.node.settings().cluster_election_wait, write, answerable);
}

// There are no pings, and no link has commands pending. Clients still expect these fields.
void WriteInstance(const std::string& name, const std::string& role,
                   const ReplicaSet::Member& member, const ReplicaSet& set,
                   const InstanceFields& more, resp::Writer& reply) {
  InstanceFields fields = {{"name", name},
                           {"ip", member.host},
                           {"port", std::to_string(member.port)},
                           {"runid", member.name},
                           {"flags", member.up ? role : "s_down," + role + ",disconnected"},
                           {"link-pending-commands", "0"},
                           {"link-refcount", "1"},
                           {"last-ping-sent", "0"},
                           {"last-ok-ping-reply", "0"},
                           {"last-ping-reply", "0"},
                           {"down-after-milliseconds", std::to_string(set.down_after_ms)}};
  if (role != "sentinel") {
    fields.insert(fields.end(),
                  {{"info-refresh", "0"}, {"role-reported", role}, {"role-reported-time", "0"}});
  }
  fields.insert(fields.end(), more.begin(), more.end());
  reply.Map(fields.size());
  for (const auto& [field, value] : fields) {
    reply.Bulk(field);
    reply.Bulk(value);
  }
}

void WriteMaster(const ReplicaSet& set, resp::Writer& reply) {
  if (set.master() == nullptr) return reply.Error("ERR This node has not heard of a leader yet");
  ReplicaSet::Member master = *set.master();
  master.up = set.master_is_up;
  const std::string replicas = std::to_string(set.Replicas().size());
  WriteInstance(set.name, "master", master, set,
                {{"config-epoch", std::to_string(set.epoch)},
                 {"num-slaves", replicas},
                 {"num-other-sentinels", std::to_string(set.OtherSentinels().size())},
                 {"quorum", std::to_string(set.quorum)},
                 {"failover-timeout", std::to_string(RolesApi::kHandOverMs)},
                 {"parallel-syncs", replicas}},
                reply);
}

std::string_view WhyNoFailover(const SessionCall& call, const ReplicaSet& set) {
  const bool anonymous =
      !call.session.is_acl_user() && call.node.settings().sentinel_requirepass.empty();
  if (anonymous && (NeedsPassword(*call.node.state.users) ||
                    !call.node.state.users->default_user()->allows_all())) {
    return "NOPERM This port has no password: log in as an ACL user, send SENTINEL FAILOVER to the "
           "client port, or set sentinel-requirepass";
  }
  if (set.CountUp() < std::max<size_t>(set.quorum, 2))
    return "NOGOODSLAVE No suitable replica to promote";
  return set.master_is_up ? "" : "INPROG Failover already in progress";
}

// StackExchange.Redis sends SENTINEL MASTERS to every server. Unless INFO corrects that, it takes a
// server that answers for a Sentinel, and sends it no data commands.
bool ProbesForSentinel(const Session& session) {
  constexpr std::string_view kLibrary = "SE.Redis";  // Also a part of its default client name.
  return !session.origin.sentinel && (session.info.library_name.starts_with(kLibrary) ||
                                      session.info.name.find(kLibrary) != std::string::npos);
}

}  // namespace

// Like Sentinel, a node that is cut off names the last master that it knows. Clients take null or
// an error as final, and ask the next node only if the connection fails.
void SentinelMasterAddress(SessionCall& call) {
  if (!RequireSentinel(call)) return;
  if (call.args[2] != call.node.settings().sentinel_master_name) return call.reply.NullArray();
  const auto write = [](const ReplicaSet& set, resp::Writer& reply) {
    reply.Array(2);
    reply.Bulk(set.master()->host);
    reply.Bulk(std::to_string(set.master()->port));
  };
  ReplyAfterElection(call, write, &ReplicaSet::can_name_master);
}

void SentinelMaster(SessionCall& call) {
  if (RequireMasterName(call)) ReplyAfterElection(call, WriteMaster);
}

void SentinelMasters(SessionCall& call) {
  if (!RequireSentinel(call)) return;
  if (ProbesForSentinel(call.session)) {
    NoteRoleQuery(call);  // Without INFO, it has read the role from HELLO.
    return call.reply.Error("ERR unknown command 'sentinel': this library needs the Sentinel port");
  }
  ReplyAfterElection(call, [](const ReplicaSet& set, resp::Writer& reply) {
    if (set.master() == nullptr) return reply.Array(0);
    reply.Array(1);
    WriteMaster(set, reply);
  });
}

void SentinelReplicas(SessionCall& call) {
  if (!RequireMasterName(call)) return;
  const ReplicaSet set = ReplicaSetFor(call.node, RouteOf(call.session));
  const ReplicaSet::Member* master = set.master();
  const std::vector<ReplicaSet::Member> replicas = set.Replicas();
  call.reply.Array(replicas.size());
  for (const ReplicaSet::Member& replica : replicas) {
    WriteInstance(replica.Address(), "slave", replica, set,
                  {{"master-link-down-time", "0"},
                   {"master-link-status", replica.up && set.master_is_up ? "ok" : "err"},
                   {"master-host", master != nullptr ? master->host : "?"},
                   {"master-port", std::to_string(master != nullptr ? master->port : 0)},
                   {"slave-priority", "100"},
                   {"slave-repl-offset", std::to_string(replica.offset)},
                   {"replica-announced", "1"}},
                  call.reply);
  }
}

void SentinelSentinels(SessionCall& call) {
  if (!RequireMasterName(call)) return;
  const ReplicaSet set = ReplicaSetFor(call.node, RouteOf(call.session));
  std::vector<ReplicaSet::Member> others = set.OtherSentinels();
  call.reply.Array(others.size());
  for (ReplicaSet::Member& other : others) {
    other.port = other.sentinel_port;
    WriteInstance(other.name, "sentinel", other, set,
                  {{"last-hello-message", "0"}, {"voted-leader", "?"}, {"voted-leader-epoch", "0"}},
                  call.reply);
  }
}

// Exporters parse the beginning of these texts.
void SentinelCheckQuorum(SessionCall& call) {
  if (!RequireMasterName(call)) return;
  const ReplicaSet set = ReplicaSetFor(call.node, {});
  const std::string usable = std::to_string(set.CountUp()) + " usable Sentinels. ";
  if (!set.has_quorum()) {
    return call.reply.Error("NOQUORUM " + usable + "An election needs " +
                            std::to_string(set.quorum));
  }
  call.reply.Simple("OK " + usable + "Quorum and failover authorization can be reached");
}

void SentinelMyId(SessionCall& call) {
  const Topology& topology = *call.node.topology();
  if (RequireSentinel(call)) call.reply.Bulk(NameOf(topology, topology.self));
}

// Never grants the vote that a real Sentinel may request with this command.
void SentinelIsMasterDown(SessionCall& call) {
  if (!RequireSentinel(call)) return;
  const std::optional<int64_t> port = ParseInteger(call.args[3]);
  if (!port || !ParseInteger(call.args[4])) return call.reply.Error(kNotAnInteger);
  const ReplicaSet set = ReplicaSetFor(call.node, RouteOf(call.session));
  const ReplicaSet::Member* master = set.master();
  const bool is_master = master != nullptr && master->host == call.args[2] && master->port == *port;
  call.reply.Array(3);
  call.reply.Integer(is_master && !set.master_is_up ? 1 : 0);
  call.reply.Bulk("*");
  call.reply.Integer(0);
}

void SentinelFailover(SessionCall& call) {
  if (!RequireMasterName(call)) return;
  const ReplicaSet before = ReplicaSetFor(call.node, {});
  if (const std::string_view why = WhyNoFailover(call, before); !why.empty())
    return call.reply.Error(why);
  call.node.roles->RequestHandOver(before.master_id, before.epoch);
  const auto moved = [old = before.master_id](const ReplicaSet& set) {
    return set.master_id != old;
  };
  ReplyWhen(call, moved, RolesApi::kHandOverMs + before.down_after_ms,
            [moved](const ReplicaSet& set, resp::Writer& reply) {
              moved(set) ? reply.Ok()
                         : reply.Error("NOGOODSLAVE No replica has caught up and is fit to lead");
            });
}

void SentinelPendingScripts(SessionCall& call) {
  if (RequireSentinel(call)) call.reply.Array(0);
}

void SentinelRefused(SessionCall& call) {
  if (!RequireSentinel(call)) return;
  const std::string_view advice = call.command.summary.substr(call.command.summary.find(':'));
  call.reply.Error("ERR " + UpperName(call.command.name) + " is not supported" +
                   std::string(advice));
}

void SentinelHelp(SessionCall& call) {
  if (RequireSentinel(call)) Help(call);
}

}  // namespace server::commands
