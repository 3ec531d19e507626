#include "server/client/user_checks.h"

#include <algorithm>
#include <string_view>

#include "server/commands/denial.h"

namespace server {
namespace {

std::string_view ReasonInExec(acl::Denied denied) {
  if (denied == acl::Denied::kKey) return "no permission to touch the specified keys";
  if (denied == acl::Denied::kChannel) {
    return "no permission to access one of the channels used as arguments";
  }
  return "no permission to execute the command or subcommand";
}

bool AllowsAll(const acl::User& user, const Subscriptions& subscriptions) {
  for (const ChannelKind kind :
       {ChannelKind::kPlain, ChannelKind::kPattern, ChannelKind::kSharded}) {
    for (const std::string& name : subscriptions.of(kind)) {
      if (!user.AllowsChannel(name, kind == ChannelKind::kPattern)) return false;
    }
  }
  return true;
}

// True if every password of `before` also works for `now`.
bool KeepsPasswords(const acl::User& before, const acl::User& now) {
  if (&before == &now || (now.enabled() && now.no_password())) return true;
  return !before.no_password() && now.enabled() &&
         std::ranges::all_of(before.PasswordHashes(),
                             [&](const std::string& hash) { return now.HasPasswordHash(hash); });
}

}  // namespace

std::string AccessRefusal(Services& services, const Session& session, const Command& command,
                          Args args) {
  if (session.origin.sentinel && !command.Has(kAllowSentinel)) {
    return "ERR unknown command '" + std::string(command.name) + "' on the Sentinel port";
  }
  if (!session.login.authenticated && (command.flags & kNoAuth) == 0)
    return "NOAUTH Authentication required.";
  // As in Redis, a command that no transaction accepts is refused for that reason first.
  if (session.login.rights == nullptr || (session.multi.open && (command.flags & kNoMulti) != 0))
    return {};
  const acl::Verdict verdict = CheckAccess(*session.login.rights, command, args);
  if (verdict.denied == acl::Denied::kNo) return {};
  commands::NoteDenial(services, session, verdict, command, args,
                       session.multi.open ? "multi" : "toplevel");
  return AccessError(verdict, command, *session.login.rights);
}

std::string RefusalInExec(const SessionContext& context, const Session& session,
                          const Command& command, const base::PackedStrings& args) {
  if (session.login.rights == nullptr) return {};
  const std::vector<std::string_view> views = args.views();
  const acl::Verdict verdict = CheckAccess(*session.login.rights, command, views);
  if (verdict.denied == acl::Denied::kNo) return {};
  commands::NoteDenial(context.services, session, verdict, command, views, "multi");
  context.stats.CountError("-NOPERM ");
  return "NOPERM ACLs rules changed between the moment the transaction was accumulated and the "
         "EXEC call. This command is no longer allowed for the following reason: " +
         std::string(ReasonInExec(verdict.denied));
}

bool ApplyUsers(const ShardState& state, Session& session, const acl::Users& before,
                bool reloaded) {
  const acl::Users& users = *state.users;
  const acl::UserPtr now = users.Find(session.login.user);
  const bool is_default = session.login.user == acl::kDefaultUser;
  // A node that starts or joins a cluster asks its clients for the cluster's passwords. A client
  // whose password is still valid stays logged in, because pools never send it again.
  const bool joins = state.settings->cluster_enabled && !state.topology->formed;
  const acl::UserPtr earlier = before.Find(session.login.user);
  const bool is_revoked = joins && earlier && now && !KeepsPasswords(*earlier, *now);
  if (now == nullptr || ((reloaded || is_revoked) && !is_default) ||
      !AllowsAll(*now, session.subscriptions)) {
    session.SetUser(users, users.default_user());
    session.login.authenticated = false;
    return false;
  }
  if (is_revoked) session.login.authenticated = false;
  session.SetUser(users, now);
  return true;
}

}  // namespace server
