// Connection: what its user may do.
#include <algorithm>

#include "server/call/access.h"
#include "server/client/client_session.h"
#include "server/commands/denial.h"
#include "server/commands/standalone/sentinel.h"
#include "server/partition/partition_call.h"
#include "server/shard/shard.h"

namespace server {
namespace {

std::string_view ReasonInExec(acl::Denied denied) {
  if (denied == acl::Denied::kKey) return "no permission to touch the specified keys";
  if (denied == acl::Denied::kChannel) {
    return "no permission to access one of the channels used as arguments";
  }
  return "no permission to execute the command or subcommand";
}

// To all that it listens to.
bool MayListen(const Subscriptions& subscriptions, const acl::User& user) {
  for (const ChannelKind kind :
       {ChannelKind::kPlain, ChannelKind::kPattern, ChannelKind::kSharded}) {
    for (const std::string& name : subscriptions.of(kind)) {
      if (!user.AllowsChannel(name, kind == ChannelKind::kPattern)) return false;
    }
  }
  return true;
}

// A client that has logged in as `before` could do so as `now` with the same password.
bool KeepsPasswords(const acl::User& before, const acl::User& now) {
  return !before.no_password() && now.enabled() &&
         std::ranges::all_of(before.passwords(), [&](const std::string& hash) {
           return std::ranges::find(now.passwords(), hash) != now.passwords().end();
         });
}

}  // namespace

void Connection::RestrictToSentinel() {
  sentinel = restricted = true;
  paused = false;
  rights = nullptr;
  authenticated = shard_.settings().sentinel_requirepass.empty();
  parser_.set_authenticated(false);
}

bool Connection::RefuseByRights(const Command& command, std::span<const std::string_view> args,
                                std::string& error) {
  if (sentinel && !commands::RunsOnSentinelPort(command)) {
    error = "ERR unknown command '" + std::string(command.name) + "' on the Sentinel port";
    return true;
  }
  if (!authenticated && (command.flags & kNoAuth) == 0) {
    error = "NOAUTH Authentication required.";
    return true;
  }
  // What no transaction takes is refused for that first, as in Redis.
  if (rights == nullptr || (in_multi && (command.flags & kNoMulti) != 0)) return false;
  const acl::Verdict verdict = CheckAccess(*rights, command, args);
  if (verdict.denied == acl::Denied::kNo) return false;
  commands::NoteDenial(shard_, *this, verdict, command, args, in_multi ? "multi" : "toplevel");
  error = AccessError(verdict, command);
  return true;
}

// What was allowed when it was queued may not be any more.
std::string Connection::RefuseInExec(const Command& command,
                                     const std::vector<std::string>& owned_args) {
  if (rights == nullptr) return {};
  const std::vector<std::string_view> args(owned_args.begin(), owned_args.end());
  const acl::Verdict verdict = CheckAccess(*rights, command, args);
  if (verdict.denied == acl::Denied::kNo) return {};
  commands::NoteDenial(shard_, *this, verdict, command, args, "multi");
  shard_.CountError("-NOPERM ");
  return "NOPERM ACLs rules changed between the moment the transaction was accumulated and the "
         "EXEC call. This command is no longer allowed for the following reason: " +
         std::string(ReasonInExec(verdict.denied));
}

void Connection::SetUserOf(PartitionCall& call) const {
  if (rights == nullptr) return;
  call.user = user;
  call.rights = rights;
}

// Whose user is gone, or may not hear any more what it listens to, is closed. What it asked for
// last is still answered: it may have been that very change.
void Connection::OnUsers(const acl::Users& before, const acl::Users& users, bool anew) {
  if (ended() || sentinel) return;
  const acl::UserPtr now = users.Find(user);
  const bool stays = now != nullptr && (!anew || user == acl::kDefaultUser);
  if (stays && MayListen(subscriptions, *now)) {
    // A client that needed no password while this node was in no cluster needs that of the cluster
    // now. One that has given a password which still counts stays logged in: pools never send it
    // again.
    const bool joins = shard_.settings().cluster_enabled && !shard_.topology()->formed;
    if (joins && user == acl::kDefaultUser) {
      const bool has_proved = authenticated && KeepsPasswords(*before.default_user(), *now);
      authenticated = has_proved || !NeedsPassword(users);
    }
    SetUser(*this, users, now);
    parser_.set_authenticated(authenticated);
    return;
  }
  SetUser(*this, users, users.default_user());
  authenticated = false;
  restricted = true;
  if (key_wait) return Close();  // What it waits for may never come.
  close_after_reply = true;
  shard_.WantsFlush(*this);
}

}  // namespace server
