// What clients hear besides replies: messages of channels, keyspace notifications, and that copies
// of keys are out of date.
#include <algorithm>
#include <map>

#include "base/little_endian.h"
#include "server/commands/standalone/sentinel_events.h"
#include "server/config/notify_events.h"
#include "server/logging/logging.h"
#include "server/node/node.h"
#include "server/partition/errors.h"
#include "server/shard/shard.h"

namespace server {
namespace {

using Receivers = std::vector<Subscribers::Receiver>;

std::string_view WordOf(ChannelKind kind, bool by_pattern) {
  if (by_pattern) return "pmessage";
  return kind == ChannelKind::kSharded ? "smessage" : "message";
}

// Between nodes: kind u8 | channel's length u32 | channel | message
std::string FrameOf(ChannelKind kind, std::string_view channel, std::string_view message) {
  std::string payload(1, static_cast<char>(kind));
  base::PutInteger(static_cast<uint32_t>(channel.size()), payload);
  payload += channel;
  payload += message;
  return payload;
}

}  // namespace

Subscribers& Shard::subscribers() { return node_.subscribers(); }

int64_t Shard::Publish(ChannelKind kind, std::string_view channel, std::string_view message) {
  if (topology_->cluster_enabled) {
    const std::string frame = FrameOf(kind, channel, message);
    const bool fits = frame.size() <= kPeerPayloadBytesMax;
    if (!fits) logging::Warn("a message of {} bytes reaches no other node", frame.size());
    for (const ClusterNode& node : topology_->nodes) {
      if (fits && node.id != topology_->self) peers_->Send(node.id, PeerFrame::kPublish, frame);
    }
  }
  const auto elsewhere = static_cast<int64_t>(subscribers().CountRemoteReceivers(kind, channel));
  return PublishHere(kind, channel, message) + elsewhere;
}

void Shard::SetTopology(TopologyPtr topology) {
  const TopologyPtr before = std::exchange(topology_, std::move(topology));
  if (!settings_->cluster_standalone) return;
  const ReplicaSet now = ReplicaSetOf(*topology_, *settings_, {});
  if (SentinelEventsBetween(ReplicaSetOf(*before, *settings_, {}), now).empty()) return;
  connections_.ForEach([&](Connection& connection) { connection.PushSentinelEvents(*before); });
}

int64_t Shard::PublishHere(ChannelKind kind, std::string_view channel, std::string_view message) {
  Receivers receivers = node_.subscribers().Find(kind, channel);
  if (receivers.empty()) return 0;
  const auto count = static_cast<int64_t>(receivers.size());
  std::map<uint32_t, Receivers> by_shard;
  for (Subscribers::Receiver& receiver : receivers) {
    by_shard[receiver.client.shard].push_back(std::move(receiver));
  }
  for (auto& [shard, there] : by_shard) {
    node_.OnShard(node_.shard(static_cast<uint16_t>(shard)),
                  [kind, there = std::move(there), channel = std::string(channel),
                   message = std::string(message)](Shard& home) {
                    home.Deliver(kind, there, channel, message);
                  });
  }
  return count;
}

void Shard::Deliver(ChannelKind kind, const Receivers& receivers, std::string_view channel,
                    std::string_view message) {
  std::string push;
  for (const Subscribers::Receiver& receiver : receivers) {
    Connection* connection = FindConnection(receiver.client.connection);
    if (connection == nullptr) continue;
    push.clear();
    resp::Writer writer(push, connection->resp_version);
    writer.Push(receiver.by_pattern ? 4 : 3);
    writer.Bulk(WordOf(kind, receiver.by_pattern));
    if (receiver.by_pattern) writer.Bulk(receiver.pattern);
    writer.Bulk(channel);
    writer.Bulk(message);
    connection->Push(push);
  }
}

void Shard::OnPublish(std::string_view frame) {
  base::Reader in(frame);
  const auto kind = in.Take<uint8_t>();
  const std::string_view channel = in.TakeBytes(in.Take<uint32_t>());
  if (!in.ok() || kind > static_cast<uint8_t>(ChannelKind::kSharded)) return;
  PublishHere(static_cast<ChannelKind>(kind), channel, frame.substr(frame.size() - in.rest()));
}

// As in Redis Cluster every node with a replica of the slot takes part.
std::string Shard::ShardChannelError(const Session& session,
                                     std::span<const std::string_view> channels) const {
  if (!settings_->appears_as_cluster()) return {};
  const uint16_t slot = discovery::SlotOf(channels.front());
  for (const std::string_view channel : channels) {
    if (discovery::SlotOf(channel) != slot) return std::string(kCrossSlotError);
  }
  const uint32_t partition = partition_map_.PartitionOf(slot);
  if (!topology_->formed || partition >= topology_->partitions.size()) {
    return "CLUSTERDOWN Hash slot not served";
  }
  const PartitionPlacement& place = topology_->partitions[partition];
  const auto& replicas = place.replicas;
  const bool here = std::ranges::find(replicas, topology_->self) != replicas.end();
  if (here || place.leader == topology_->self) return {};
  const std::string moved = MovedError(slot, place.leader, session.encrypted);
  return moved.empty() ? std::string(kClusterDownError) : moved;
}

void Shard::OnNotifications(PartitionHost& host, const std::vector<KeyNotification>& news) {
  const int64_t events = settings_->notify_keyspace_events;
  // Clients of a cluster subscribe on every node, and would get each event several times.
  const auto notify = [this](const std::string& channel, const std::string& message) {
    settings_->cluster_standalone ? Publish(ChannelKind::kPlain, channel, message)
                                  : PublishHere(ChannelKind::kPlain, channel, message);
  };
  const bool leader_tracks = settings_->cluster_standalone && !host.partition().serving();
  for (const KeyNotification& each : news) {
    if (each.all_keys && leader_tracks && !tracked_keys_.has_readers()) continue;
    if (each.event.empty()) {
      each.all_keys ? ForgetCopies() : TellReaders(each);
      continue;
    }
    const std::string database = "@" + std::to_string(each.database) + "__:";
    if ((events & kNotifyKeyspace) != 0) {
      notify("__keyspace" + database + each.key, each.event);
    }
    if ((events & kNotifyKeyevent) != 0) {
      notify("__keyevent" + database + each.event, each.key);
    }
  }
}

// Clients that hear of every change under a prefix are told of a turn's changes at once, with a
// message for each prefix.
void Shard::TellReaders(const KeyNotification& news) {
  for (const std::shared_ptr<const Tracker>& reader : news.readers) {
    if (reader->node != raft::kNobody) {
      node_.standalone()->Invalidate(*reader, news.key);
    } else if (reader->prefixes.empty()) {
      TellReader(reader, {news.key});
    } else {
      const auto prefix = std::ranges::find_if(
          reader->prefixes, [&](const std::string& each) { return news.key.starts_with(each); });
      broadcasts_[{reader, *prefix}].insert(news.key);
    }
  }
}

void Shard::TellBroadcasts() {
  for (const auto& [to, keys] : std::exchange(broadcasts_, {})) {
    TellReader(to.first, {keys.begin(), keys.end()});
  }
}

// `keys` empty: all are out of date.
void Shard::TellReader(const std::shared_ptr<const Tracker>& reader,
                       const std::vector<std::string>& keys) {
  if (reader->replaced.load()) {
    // CLIENT TRACKING ON was sent again since the client has read the keys.
    return node_.OnShard(node_.shard(static_cast<uint16_t>(reader->place.shard)),
                         [reader, keys](Shard& home) {
                           const Connection* client = home.FindConnection(reader->place.connection);
                           if (client == nullptr || !client->tracker) return;
                           // With BCAST it does not hear of what it has read, and else of nothing
                           // else.
                           const bool all = !client->tracker->prefixes.empty();
                           if (all == reader->prefixes.empty()) return;
                           home.TellReader(client->tracker, keys);
                         });
  }
  node_.OnShard(node_.shard(static_cast<uint16_t>(reader->listener.shard)),
                [reader, keys](Shard& home) { home.Invalidate(reader, keys); });
}

void Shard::Invalidate(const std::shared_ptr<const Tracker>& reader,
                       const std::vector<std::string>& keys) {
  if (!reader->state->on || reader->state->gone) return;
  Connection* connection = FindConnection(reader->listener.connection);
  if (connection == nullptr) {
    if (!reader->redirected) return;
    return node_.OnShard(node_.shard(static_cast<uint16_t>(reader->place.shard)),
                         [reader](Shard& home) { home.TellBrokenRedirect(*reader); });
  }
  std::string push;
  resp::Writer writer(push, connection->resp_version);
  if (connection->resp_version == 3) {
    writer.Push(2);
    writer.Bulk("invalidate");
  } else if (reader->redirected && connection->subscriptions.any()) {
    writer.Array(3);
    writer.Bulk("message");
    writer.Bulk("__redis__:invalidate");
  } else {
    return;  // RESP2 has no words for it.
  }
  if (keys.empty()) {
    writer.Null();
  } else {
    writer.Array(keys.size());
    for (const std::string& key : keys) writer.Bulk(key);
  }
  connection->Push(push);
}

void Shard::TellBrokenRedirect(const Tracker& reader) {
  Connection* connection = FindConnection(reader.place.connection);
  if (connection == nullptr || !connection->tracker) return;
  // Each time: the client may have gone on to fill its cache, and hears of no single key.
  connection->redirect_is_broken = true;
  if (connection->resp_version != 3) return;
  std::string push;
  resp::Writer writer(push, 3);
  writer.Push(2);
  writer.Bulk("tracking-redir-broken");
  writer.Integer(static_cast<int64_t>(connection->redirects_to));
  connection->Push(push);
}

void Shard::ForgetCopies() {
  if (std::exchange(copies_forgotten_, true)) return;
  tracked_keys_.Forget();
  if (Standalone* shared = node_.standalone()) shared->InvalidateAll();
  InvalidateAllHere();
}

void Shard::InvalidateAllHere() {
  node_.OnAllShards([](Shard& shard) {
    shard.connections_.ForEach([&](const Connection& connection) {
      if (connection.tracker) shard.TellReader(connection.tracker, {});
    });
  });
}

// Each shard has its share of tracking-table-max-keys. Whoever has a copy of what is forgotten here
// is told that it is out of date.
void Shard::ForgetTrackedKeys() {
  if (settings_->tracking_table_max_keys == 0) return;
  const uint64_t share = static_cast<uint64_t>(settings_->tracking_table_max_keys) / node_.shards();
  while (tracked_keys_.keys() > std::max<uint64_t>(share, 1)) {
    KeyNotification news;
    news.readers = tracked_keys_.TakeAny(news.key);
    TellReaders(news);
  }
}

void Shard::Track(std::shared_ptr<const Tracker> tracker,
                  std::function<void(std::string reply)> answer) {
  // From now on partitions look whether a change concerns anybody.
  node_.OnEveryShard(
      *this,
      [tracker = std::move(tracker)](Shard& shard) {
        shard.tracked_keys_.Add(tracker);
        return std::string();
      },
      [answer = std::move(answer)](const std::string&) { answer("+OK\r\n"); });
}

std::optional<ClientAddress> Shard::PlaceOf(uint64_t client) const {
  return node_.client_places().Find(client);
}

}  // namespace server
