#include "server/shard/channels.h"

#include <map>
#include <string>
#include <utility>

#include "base/field_codec.h"
#include "server/client/pushes.h"
#include "server/commands/roles/sentinel_events.h"
#include "server/platform/config/glob.h"
#include "server/platform/config/notify_events.h"
#include "server/platform/logging/logging.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// StackExchange.Redis reads the roles of all its servers again after any message on this channel.
constexpr std::string_view kRolesChangedChannel = "__Booksleeve_MasterChanged";

// In place of a ChannelKind: a keyspace notification for the clients whose commands are forwarded.
constexpr uint8_t kForwardedNotification = 3;

// Between nodes: kind u8 | length of the channel u32 | channel | message
std::string PublishFrame(uint8_t kind, std::string_view channel, std::string_view message) {
  std::string payload = base::EncodeFields(kind, channel);
  payload += message;
  return payload;
}

}  // namespace

int64_t Channels::Publish(ChannelKind kind, std::string_view channel, std::string_view message) {
  if (channel == kSentinelHelloChannel) [[unlikely]]
    loop_.group().On(0, [](Shard& home) { home.channels().OnSentinelHello(); });
  if (reader_) reader_(kind, channel, message);
  return PublishOnAllNodes(kind, channel, message);
}

int64_t Channels::PublishOnAllNodes(ChannelKind kind, std::string_view channel,
                                    std::string_view message) {
  const Topology& topology = *loop_.state().topology;
  if (topology.cluster_enabled) {
    const std::string frame = PublishFrame(static_cast<uint8_t>(kind), channel, message);
    const bool fits = frame.size() <= kPeerPayloadBytesMax;
    if (!fits) logging::Warn("a message of {} bytes reaches no other node", frame.size());
    for (const ClusterNode& node : topology.nodes) {
      if (fits && node.id != topology.self) peers_.Send(node.id, PeerFrame::kPublish, frame);
    }
  }
  const auto elsewhere = static_cast<int64_t>(subscribers().CountRemoteReceivers(kind, channel));
  return PublishOnNode(kind, channel, message) + elsewhere;
}

// A Sentinel publishes every 2 s, to its master and to each replica that it has found.
void Channels::OnSentinelHello() {
  constexpr uint64_t kSilenceMs = 60'000;
  const uint64_t now_ms = loop_.monotonic_ms();
  if (now_ms < std::exchange(sentinel_gone_ms_, now_ms + kSilenceMs)) return;
  logging::Warn(
      "a Redis Sentinel watches this server or its master. Before a switch by hand, send SENTINEL "
      "REMOVE to every Sentinel, or it makes the new master a replica again and erases its writes");
}

void Channels::OnFrame(std::string_view frame) {
  base::Reader in(frame);
  const auto kind = in.Take<uint8_t>();
  const std::string_view channel = in.TakeBytes(in.Take<uint32_t>());
  if (!in.ok() || kind > kForwardedNotification) return;
  const std::string_view message = frame.substr(frame.size() - in.rest());
  if (kind == kForwardedNotification) {
    PublishOnNode(ChannelKind::kPlain, channel, message, /*if_forwarded=*/true);
    return;
  }
  const bool is_notification =
      channel.starts_with("__keyspace@") || channel.starts_with("__keyevent@");
  if (reader_ && !is_notification) reader_(static_cast<ChannelKind>(kind), channel, message);
  PublishOnNode(static_cast<ChannelKind>(kind), channel, message);
}

int64_t Channels::PublishOnNode(ChannelKind kind, std::string_view channel,
                                std::string_view message, bool if_forwarded) {
  Receivers receivers = subscribers().Find(kind, channel);
  std::map<uint32_t, Receivers> by_shard;
  for (Subscribers::Receiver& receiver : receivers)
    by_shard[receiver.client.shard].push_back(std::move(receiver));
  for (auto& [index, its] : by_shard) {
    loop_.group().On(index,
                     [kind, if_forwarded, its = std::move(its), channel = std::string(channel),
                      message = std::string(message)](Shard& shard) {
                       shard.channels().Deliver(kind, its, channel, message, if_forwarded);
                     });
  }
  return static_cast<int64_t>(receivers.size());
}

void Channels::Deliver(ChannelKind kind, const Receivers& receivers, std::string_view channel,
                       std::string_view message, bool if_forwarded) {
  std::string scratch;
  for (const Subscribers::Receiver& receiver : receivers) {
    Session* session = clients_.Find(receiver.client.connection);
    if (session != nullptr && (!if_forwarded || Forwards(loop_.settings(), session->origin)))
      PushMessage(*session, {kind, channel, message}, receiver, scratch);
  }
}

void Channels::Notify(const KeyNotification& notification) {
  const Settings& settings = loop_.settings();
  const std::string database = "@" + std::to_string(notification.database) + "__:";
  if ((settings.notify_keyspace_events & kNotifyKeyspace) != 0)
    PublishEvent("__keyspace" + database + notification.key, notification.event);
  if ((settings.notify_keyspace_events & kNotifyKeyevent) != 0)
    PublishEvent("__keyevent" + database + notification.event, notification.key);
}

// Clients of Redis Cluster subscribe on every node, and would get each event several times.
void Channels::PublishEvent(std::string_view channel, std::string_view message) {
  const Settings& settings = loop_.settings();
  if (settings.cluster_share_notifications) {
    PublishOnAllNodes(ChannelKind::kPlain, channel, message);
    return;
  }
  const Topology& topology = *loop_.state().topology;
  for (const ClusterNode& node : topology.nodes) {
    if (node.id == topology.self || !node.forwards) continue;
    peers_.Send(node.id, PeerFrame::kPublish,
                PublishFrame(kForwardedNotification, channel, message));
  }
  PublishOnNode(ChannelKind::kPlain, channel, message);
}

void Channels::OnTopology(const Topology& before) {
  const Settings& settings = loop_.settings();
  if (!settings.one_redis()) return;
  const ReplicaSet now = ReplicaSetOf(*loop_.state().topology, settings, {});
  const ReplicaSet earlier = ReplicaSetOf(before, settings, {});
  const bool promoted = now.is_master() && !earlier.is_master();
  if (!promoted && SentinelEventsBetween(earlier, now).empty()) return;
  clients_.ForEach([&](ClientSession& session) {
    if (session.origin.redis_cluster) return;
    if (session.subscriptions.any()) PushSentinelEvents(session, before);
    if (!promoted) return;
    if (session.subscriptions.of(ChannelKind::kPlain).contains(kRolesChangedChannel))
      Deliver(ChannelKind::kPlain, {{session.address, {}, false}}, kRolesChangedChannel, "*");
    session.OnPromoted();
  });
}

// Each subscriber gets the addresses that suit its connection.
void Channels::PushSentinelEvents(const Session& session, const Topology& before) {
  const ClientRoute route = RouteOf(session);
  const ReplicaSet now = ReplicaSetOf(*loop_.state().topology, loop_.settings(), route);
  for (const auto& [channel, message] :
       SentinelEventsBetween(ReplicaSetOf(before, loop_.settings(), route), now)) {
    Receivers receivers;
    if (session.subscriptions.of(ChannelKind::kPlain).contains(channel))
      receivers.push_back({session.address, {}, false});
    for (const std::string& pattern : session.subscriptions.of(ChannelKind::kPattern)) {
      if (GlobMatch(pattern, channel)) receivers.push_back({session.address, pattern, true});
    }
    Deliver(ChannelKind::kPlain, receivers, channel, message);
  }
}

}  // namespace server
