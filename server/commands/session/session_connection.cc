#include "server/commands/session/session_connection.h"

#include <cstdint>
#include <optional>
#include <string>

#include "server/api/node_apis.h"
#include "server/api/services.h"
#include "server/call/access.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/commands/cluster/cluster_commands.h"
#include "server/commands/denial.h"
#include "server/commands/modules.h"
#include "server/commands/roles/roles.h"
#include "server/commands/session/session_client.h"
#include "server/commands/session/session_pubsub.h"
#include "server/platform/acl/sha256.h"
#include "server/platform/config/settings.h"
#include "storage/keyspace/keyspace.h"

namespace server::commands {
namespace {

constexpr std::string_view kWrongPassword =
    "WRONGPASS invalid username-password pair or user is disabled.";

// Hashes are compared, so that the time taken reveals nothing about the password.
bool AuthenticateToSentinel(SessionCall& call, std::string_view password) {
  const std::string& required = call.node.settings().sentinel_requirepass;
  if (!required.empty() && acl::Sha256(password) != acl::Sha256(required)) {
    NoteFailedLogin(call.node, call.session, call.args[0], acl::kDefaultUser);
    return false;
  }
  call.session.login.authenticated = true;
  call.session.SetUserName(acl::kDefaultUser);
  call.session.login.rights = nullptr;
  return true;
}

bool HasNoPassword(SessionCall& call) {
  return call.session.origin.sentinel ? call.node.settings().sentinel_requirepass.empty()
                                      : call.node.state.users->default_user()->no_password();
}

bool Authenticate(SessionCall& call, std::string_view user, std::string_view password) {
  if (call.session.origin.sentinel && user == acl::kDefaultUser)
    return AuthenticateToSentinel(call, password);
  const acl::Users& users = *call.node.state.users;
  const acl::UserPtr found = users.Authenticate(user, password);
  if (found == nullptr) {
    NoteFailedLogin(call.node, call.session, call.args[0], user);
    return false;
  }
  call.session.login.authenticated = true;
  call.session.SetUser(users, found);
  return true;
}

void ReplyHello(SessionCall& call) {
  resp::Writer& reply = call.reply;
  const std::string& zone = call.node.settings().node_zone;
  reply.Map((call.session.origin.sentinel ? 6 : 7) + (zone.empty() ? 0 : 1));
  reply.Bulk("server");
  reply.Bulk("redis");  // Clients compare it.
  reply.Bulk("version");
  reply.Bulk(kCompatibleRedisVersion);
  reply.Bulk("proto");
  reply.Integer(call.session.resp_version);
  reply.Bulk("id");
  reply.Integer(static_cast<int64_t>(call.session.id));
  reply.Bulk("mode");
  if (call.session.origin.sentinel) {
    reply.Bulk("sentinel");
  } else {
    reply.Bulk(call.sees_cluster() ? "cluster" : "standalone");
    reply.Bulk("role");
    reply.Bulk(SeesReplica(call) || call.node.settings().replicaof ? "replica" : "master");
  }
  reply.Bulk("modules");
  ReplyModules(reply);
  if (zone.empty()) return;
  reply.Bulk("availability_zone");
  reply.Bulk(zone);
}

}  // namespace

void Ping(SessionCall& call) {
  if (call.args.size() > 2) {
    return call.reply.Error("ERR wrong number of arguments for 'ping' command");
  }
  if (call.session.resp_version == 2 && call.session.subscriptions.any()) {
    // A RESP2 subscriber expects every reply to look like a message.
    call.reply.Array(2);
    call.reply.Bulk("pong");
    return call.reply.Bulk(call.args.size() == 1 ? std::string_view() : call.args[1]);
  }
  call.args.size() == 1 ? call.reply.Simple("PONG") : call.reply.Bulk(call.args[1]);
}

void Echo(SessionCall& call) { call.reply.Bulk(call.args[1]); }

void Select(SessionCall& call) {
  const std::optional<int64_t> index = ParseInteger(call.args[1]);
  if (!index) return call.reply.Error(kNotAnInteger);
  if (!FitsInt32(*index)) return call.reply.Error(kNotA32BitInteger);
  if (*index < 0 || *index >= call.node.settings().databases)
    return call.reply.Error(kNoSuchDatabase);
  call.session.database = static_cast<int>(*index);
  call.reply.Ok();
}

void Quit(SessionCall& call) {
  call.session.CloseAfterReply();
  call.reply.Ok();
}

void Auth(SessionCall& call) {
  if (call.args.size() > 3) return call.reply.Error(kSyntaxError);
  const bool names_user = call.args.size() == 3;
  if (!names_user && HasNoPassword(call)) {
    return call.reply.Error(
        "ERR AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
  }
  const std::string_view user = names_user ? call.args[1] : "default";
  if (!Authenticate(call, user, call.args.back())) return call.reply.Error(kWrongPassword);
  call.reply.Ok();
}

void Hello(SessionCall& call) {
  int version = call.session.resp_version;
  if (call.args.size() > 1) {
    const std::optional<int64_t> asked = ParseInteger(call.args[1]);
    if (!asked) {
      return call.reply.Error("ERR Protocol version is not an integer or out of range");
    }
    if (*asked != 2 && *asked != 3) {
      return call.reply.Error("NOPROTO unsupported protocol version");
    }
    version = static_cast<int>(*asked);
  }
  std::span<const std::string_view> login;
  std::optional<std::string_view> name;
  for (size_t i = 2; i < call.args.size(); ++i) {
    const size_t more = call.args.size() - 1 - i;
    if (EqualsIgnoreCase(call.args[i], "auth") && more >= 2) {
      login = call.args.subspan(i + 1, 2);
      i += 2;
    } else if (EqualsIgnoreCase(call.args[i], "setname") && more >= 1) {
      if (!MayKeepClientText(call, call.args[i + 1])) return;
      if (!IsClientText(call.args[i + 1])) return call.reply.Error(kBadClientName);
      name = call.args[++i];
    } else {
      return call.reply.Error("ERR Syntax error in HELLO option '" + Excerpt(call.args[i]) + "'");
    }
  }
  if (!login.empty() && !Authenticate(call, login[0], login[1]))
    return call.reply.Error(kWrongPassword);
  if (!call.session.login.authenticated) {
    return call.reply.Error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
        "AUTH "
        "<user> <pass> option can be used to authenticate the client and select the RESP protocol "
        "version at the same time");
  }
  if (name) call.session.info.name = *name;
  call.session.resp_version = version;
  call.reply.set_version(version);
  ReplyHello(call);
}

void Reset(SessionCall& call) {
  Session& session = call.session;
  session.multi.Discard();
  ForgetSubscriptions(call);
  EndTracking(session);
  session.SetMonitors(false, call.node.state.counters.monitors);
  session.database = 0;
  session.resp_version = 2;
  call.reply.set_version(2);
  const acl::Users& users = *call.node.state.users;
  session.login.authenticated = !NeedsPassword(users);
  session.SetUser(users, users.default_user());
  session.info.name.clear();
  session.modes.readonly = false;
  session.modes.no_touch = false;
  session.modes.pipeline_order.reset();
  session.moving = {};
  // CLIENT REPLY SKIP still concerns this command's own reply, as in Redis.
  if (session.modes.reply == ReplyMode::kOff) session.modes.reply = ReplyMode::kOn;
  call.reply.Simple("RESET");
}

// Slots move as whole replicas, so no node ever answers ASK.
void Asking(SessionCall& call) {
  if (!RequireCluster(call)) return;
  call.reply.Ok();
}

void ReadOnly(SessionCall& call) {
  if (!call.session.modes.redirects && !RequireCluster(call)) return;
  call.session.modes.readonly = true;
  call.reply.Ok();
}

void ReadWrite(SessionCall& call) {
  if (!call.session.modes.redirects && !RequireCluster(call)) return;
  call.session.modes.readonly = false;
  call.reply.Ok();
}

}  // namespace server::commands
