// Connection: what a client of a single Redis relies on, where another node runs its commands.
#include <algorithm>

#include "server/call/replies.h"
#include "server/client/client_session.h"
#include "server/commands/standalone/sentinel_events.h"
#include "server/config/glob.h"
#include "server/partition/errors.h"
#include "server/shard/shard.h"

namespace server {

// The HTTP port translates the errors of a cluster itself.
bool Connection::IsStandalone() const { return shard_.settings().cluster_standalone && !forwards; }

bool Connection::IsTrusted() const {
  return authenticated && !(sentinel && shard_.settings().sentinel_requirepass.empty());
}

void Connection::CountForwarded(const Deferred& command) {
  if (command.stale) return;
  pipeline_used_leader_ = true;
  if (!command.wait)
    forwarded_bytes_ += command.bytes;  // A blocking command holds the rest anyway.
}

// A read must not overtake the client's own forwarded commands. After WATCH, an old value would let
// EXEC overwrite a newer one. A script may write.
bool Connection::MayReadStale(const Command& command) const {
  const Settings& settings = shard_.settings();
  if (readonly && !settings.cluster_standalone) return true;
  return (readonly || settings.cluster_follower_reads) && !pipeline_used_leader_ &&
         watched.empty() && (command.flags & (kWrite | kMayWrite)) == 0;
}

// For example, SCRIPT FLUSH must not overtake the EVALSHA before it.
bool Connection::MustDrainBefore(const Command& command) const {
  if (!IsStandalone()) return false;
  if (command.name != "exec") return !in_multi && MayAskAllShards(command);
  return std::ranges::any_of(
      queued, [](const QueuedCommand& each) { return each.command->session != nullptr; });
}

// The leader puts all messages in one order, and behind the writes that the client sent before.
bool Connection::PublishesOnLeader() const {
  return IsStandalone() && (forwarded_bytes_ != 0 || !shard_.Leads(0));
}

// Libraries for a single Redis know no errors of a cluster, and some workers exit on one. They all
// handle a closed connection, and they treat LOADING as temporary.
bool Connection::TranslateError(std::string& reply) {
  if (!IsStandalone()) return true;
  if (IsErrorReply(reply, kClusterDownError)) {
    reply = commands::ErrorReply(kNoLeaderError);
    close_after_reply = true;  // The next connection may reach a node that has a leader.
  }
  if (!IsErrorReply(reply, kUncertainError) && !IsErrorReply(reply, kNotExecutedError)) return true;
  Abandon();
  return false;
}

void Connection::Abandon() {
  if (!closed() && sending_bytes_ == 0) Write();  // The client need not repeat these commands.
  if (!closed()) CloseBecause("leadership moved, and the outcome of its command is unknown");
}

// Each subscriber gets the addresses that suit its connection.
void Connection::PushSentinelEvents(const Topology& before) {
  if (!subscriptions.any()) return;
  const ClientRoute route = RouteOf(*this);
  const ReplicaSet now = ReplicaSetOf(*shard_.topology(), shard_.settings(), route);
  for (const auto& [channel, message] :
       SentinelEventsBetween(ReplicaSetOf(before, shard_.settings(), route), now)) {
    std::vector<Subscribers::Receiver> receivers;
    if (subscriptions.of(ChannelKind::kPlain).contains(channel))
      receivers.push_back({place, {}, false});
    for (const std::string& pattern : subscriptions.of(ChannelKind::kPattern)) {
      if (GlobMatch(pattern, channel)) receivers.push_back({place, pattern, true});
    }
    shard_.Deliver(ChannelKind::kPlain, receivers, channel, message);
  }
}

}  // namespace server
