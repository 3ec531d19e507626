#include "server/shard/clients/channels.h"

#include <algorithm>
#include <mutex>
#include <string>
#include <utility>

#include "base/field_codec.h"
#include "server/client/pushes.h"
#include "server/commands/roles/sentinel_events.h"
#include "server/platform/config/glob.h"
#include "server/platform/config/notify_events.h"
#include "server/platform/logging/logging.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// StackExchange.Redis reads the roles of all its servers again after any message on this channel.
// It ignores the message while it checks its servers, so ApplyPromotion is needed too.
constexpr std::string_view kRolesChangedChannel = "__Booksleeve_MasterChanged";

// In place of a ChannelKind: a keyspace notification for the clients whose commands are forwarded.
constexpr uint8_t kForwardedNotification = 3;

// Between nodes:
//   kStamped u8 | MessageStamp | kind u8 | length of the channel u32 | channel | text
constexpr uint8_t kStamped = 4;

// For this long after an election, the leader's messages wait for those of its predecessor.
constexpr uint64_t kPredecessorWaitMs = 500;

// Whether messages of this kind are sent to `node`.
bool Gets(const ClusterNode& node, const Topology& topology, uint8_t kind) {
  return node.id != topology.self && (kind != kForwardedNotification || node.forwards);
}

// Sentinel closes all clients of a replica that it promotes, and libraries rely on that to read the
// role again. Clients that never asked for the role keep their connections.
void ApplyPromotion(Session& session) {
  session.expects.master = true;
  if (session.expects.replica && !session.is_replica()) session.CloseAfterReply();
}

}  // namespace

int64_t Channels::Publish(ChannelKind kind, std::string_view channel, std::string_view message) {
  if (channel == kSentinelHelloChannel) [[unlikely]]
    loop_.group().On(0, [](Shard& home) { home.channels().OnSentinelHello(); });
  const bool for_all = HasOneLeader() && IsMaster();
  const MessageStamp stamp = StampOf(for_all ? std::optional(kMasterPartition) : std::nullopt);
  const auto elsewhere = static_cast<int64_t>(subscribers().CountRemoteReceivers(kind, channel));
  return PublishOnAllNodes(stamp, {static_cast<uint8_t>(kind), channel, message}) + elsewhere;
}

bool Channels::HasOneLeader() const {
  return loop_.settings().one_redis() && loop_.state().partitions() == 1;
}

bool Channels::IsMaster() const {
  if (!loop_.state().clustered()) return loop_.state().Leads(kMasterPartition);
  const auto lead = leads_.find(kMasterPartition);
  return lead != leads_.end() && lead->second.serves;
}

// Every shard of the master publishes in its term. Other partitions use only their own shard.
void Channels::FollowRole(Partition& partition) {
  if (!loop_.state().clustered()) return;
  const uint32_t id = partition.id();
  if (const auto found = leads_.find(id); found != leads_.end()) {
    if (partition.serving() && partition.term() == found->second.term) return;
    if (!partition.serving() && partition.notifier().size() != 0)
      return StopServing(id, found->second);
    EndTerm(id);
  }
  if (!partition.serving()) return;
  PublishArrived(0);  // The predecessor's messages go first.
  const Lead lead = leads_[id] = {.term = partition.term(),
                                  .since_ms = loop_.monotonic_ms(),
                                  .revision = loop_.state().topology->revision};
  if (id == kMasterPartition)
    loop_.group().OnAll([lead](Shard& shard) { shard.channels().leads_[kMasterPartition] = lead; });
}

void Channels::StopServing(uint32_t partition, Lead& lead) {
  const uint32_t owner = loop_.group().IndexOf(partition);
  if (!std::exchange(lead.serves, false) || partition != kMasterPartition || loop_.index() != owner)
    return;
  loop_.group().OnAll([owner](Shard& shard) {
    if (shard.index() != owner) shard.channels().EndTerm(kMasterPartition);
  });
}

void Channels::EndTerm(uint32_t partition) {
  const auto lead = leads_.find(partition);
  if (lead == leads_.end()) return;
  StopServing(partition, lead->second);
  MessageStamp stamp = StampOf(partition);
  stamp.ends = static_cast<uint16_t>(partition == kMasterPartition ? loop_.group().size() : 1);
  leads_.erase(lead);
  SendToPeers(stamp, {});
  Order(loop_.state().topology->self, stamp, nullptr);
}

MessageStamp Channels::StampOf(std::optional<uint32_t> partition) const {
  MessageStamp stamp;
  const auto lead = partition ? leads_.find(*partition) : leads_.end();
  if (lead == leads_.end()) return stamp;
  const uint64_t until_ms = lead->second.since_ms + kPredecessorWaitMs;
  stamp.partition = lead->first;
  stamp.term = lead->second.term;
  stamp.revision = lead->second.revision;
  stamp.wait_ms = static_cast<uint16_t>(until_ms - std::min(until_ms, loop_.monotonic_ms()));
  return stamp;
}

int64_t Channels::PublishOnAllNodes(const MessageStamp& stamp, Message message) {
  SendToPeers(stamp, message);
  if (message.kind == kForwardedNotification)
    message.kind = static_cast<uint8_t>(ChannelKind::kPlain);
  return PublishOnNode(loop_.state().topology->self, stamp, message);
}

// Each shard has its own links, and a client's messages are published on its shard or on the
// partition's. With one leader for all, they must share a link, or they could overtake each other.
void Channels::SendToPeers(const MessageStamp& stamp, const Message& message) {
  const Topology& topology = *loop_.state().topology;
  const auto gets_it = [&](const ClusterNode& node) { return Gets(node, topology, message.kind); };
  if (!topology.cluster_enabled || std::ranges::none_of(topology.nodes, gets_it)) return;
  std::string body;
  body.reserve(2 * sizeof stamp + message.channel.size() + message.text.size());
  base::PutFields(std::tie(message.kind, message.channel), body);
  body += message.text;

  ShardGroup& group = loop_.group();
  const uint32_t sender =
      stamp.term != 0 || HasOneLeader() ? group.IndexOf(stamp.partition) : loop_.index();
  if (sender == loop_.index()) return SendOnOwnLinks(stamp, std::move(body));
  Channels& channels = group[sender].channels();
  const auto bytes = static_cast<int64_t>(body.capacity());
  channels.CountPosted(bytes);
  auto send = [&channels, bytes, stamp, body = std::move(body)]() mutable {
    channels.CountPosted(-bytes);
    channels.SendOnOwnLinks(stamp, std::move(body));
  };
  group[loop_.index()].exchange().PostCall(sender, std::move(send));
}

void Channels::SendOnOwnLinks(MessageStamp stamp, std::string body) {
  const auto kind = static_cast<uint8_t>(body.front());
  stamp.sender = sender_;
  stamp.number = ++last_number_;
  std::string head;
  head.reserve(sizeof kStamped + sizeof stamp);
  base::PutFields(std::tie(kStamped, stamp), head);
  const std::string_view frame = body.insert(0, head);
  if (frame.size() > kPeerPayloadBytesMax)
    return logging::Warn("a message of {} bytes reaches no other node", frame.size());
  const Topology& topology = *loop_.state().topology;
  for (const ClusterNode& node : topology.nodes) {
    if (Gets(node, topology, kind)) peers_.Send(node.id, PeerFrame::kPublish, frame);
  }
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

// One read from a peer may hold hundreds of messages for thousands of subscribers each. They are
// spread over several iterations, so that other clients and the log are served in between.
void Channels::OnFrame(raft::NodeId from, std::string_view frame) {
  if (arrived_.empty() && MayPushMore()) return PublishFrame(from, frame);
  if (arrived_.empty()) PublishArrivedLater();
  arrived_.emplace_back(from, std::string(frame));
  arrived_bytes_ += sizeof(Frame) + frame.size();
}

bool Channels::MayPushMore() {
  constexpr size_t kPushedBytesMax = 32 << 20;
  return PushedBytesOfIteration() < kPushedBytesMax;
}

size_t& Channels::PushedBytesOfIteration() {
  const uint64_t iteration = loop_.stats().iterations.total();
  if (iteration != pushed_iteration_) pushed_bytes_ = 0;
  pushed_iteration_ = iteration;
  return pushed_bytes_;
}

void Channels::PublishArrived(size_t kept_bytes_max) {
  while (!arrived_.empty() && (MayPushMore() || arrived_bytes_ > kept_bytes_max)) {
    PublishFrame(arrived_.front().from, arrived_.front().bytes);
    arrived_bytes_ -= sizeof(Frame) + arrived_.front().bytes.size();
    arrived_.pop_front();
  }
}

// A peer that stays faster gets no more memory. It must then wait for this thread, as others do.
void Channels::PublishArrivedLater() {
  constexpr size_t kKeptBytesMax = 1 << 20;
  loop_.Defer([this] {
    PublishArrived(kKeptBytesMax);
    if (!arrived_.empty()) PublishArrivedLater();
  });
}

void Channels::PublishFrame(raft::NodeId from, std::string_view frame) {
  base::Reader in(frame);
  MessageStamp stamp;
  if (in.Take<uint8_t>() != kStamped) return;
  base::TakeFields(in, stamp);
  const auto kind = in.Take<uint8_t>();
  const std::string_view channel = in.TakeBytes(in.Take<uint32_t>());
  if (!in.ok() || kind > kForwardedNotification || stamp.partition >= discovery::kSlots) return;
  if (stamp.ends != 0) return Order(from, stamp, nullptr);
  const std::string_view text = frame.substr(frame.size() - in.rest());
  const bool is_notification =
      channel.starts_with("__keyspace@") || channel.starts_with("__keyevent@");
  PublishOnNode(from, stamp, {kind, channel, text, is_notification});
}

int64_t Channels::PublishOnNode(raft::NodeId from, const MessageStamp& stamp,
                                const Message& message) {
  const bool if_forwarded = message.kind == kForwardedNotification;
  const auto kind = if_forwarded ? ChannelKind::kPlain : static_cast<ChannelKind>(message.kind);
  const bool for_reader = reader_ && !message.is_notification;
  Receivers receivers = subscribers().Find(kind, message.channel);
  const int64_t count = std::ssize(receivers);
  if (count == 0 && !for_reader) return 0;
  constexpr size_t kPushBytes = 512;  // Stands for the work of a push, however small.
  PushedBytesOfIteration() += receivers.size() * (kPushBytes + message.text.size());
  if (!loop_.state().clustered() && loop_.state().shards == 1 && !for_reader) {
    Deliver(kind, receivers, message.channel, message.text, if_forwarded);  // It needs no copy.
    return count;
  }
  auto copy = std::make_shared<const Publication>(
      Publication{kind, std::string(message.channel), std::string(message.text), if_forwarded,
                  for_reader, std::move(receivers)});
  if (loop_.state().clustered()) {
    Order(from, stamp, std::move(copy));
  } else if (PostToShards(copy, /*to_own_too=*/false)) {
    Deliver(*copy);
  }
  return count;
}

void Channels::Order(raft::NodeId from, const MessageStamp& stamp, MessageOrder::Message message) {
  bool waits = false;
  ChangeOrder([&](MessageOrder& order) {
    order.set_held_bytes_max(WaitingBytesMax(loop_.settings()));
    waits = order.Add(from, stamp, std::move(message));
  });
  if (!waits) return;
  loop_.After(stamp.wait_ms, [this, stamp] {
    PublishArrived(0);  // Those of the earlier term would be dropped from now on.
    ChangeOrder([&](MessageOrder& order) { order.StopWaiting(stamp.partition, stamp.term); });
  });
}

// The lock covers the posting, so every mailbox gets the messages in their order. This shard may
// bypass its own mailbox only while that has none.
void Channels::ChangeOrder(base::FunctionRef<void(MessageOrder&)> change) {
  std::unique_lock lock(loop_.shared().message_order_mutex);
  change(loop_.shared().message_order);
  const std::vector<MessageOrder::Message> ready = loop_.shared().message_order.TakeReady();
  bool delivers = false;
  for (const auto& message : ready)
    delivers = PostToShards(message, posted_bytes_ != 0) || delivers;
  lock.unlock();
  if (!delivers) return;
  for (const auto& message : ready) Deliver(*message);
}

// Returns true if this shard has receivers that are left to the caller.
bool Channels::PostToShards(const MessageOrder::Message& message, bool to_own_too) {
  if (message->for_reader && reader_) reader_(message->kind, message->channel, message->text);
  bool is_left = false;
  for (uint32_t index = 0; index < loop_.group().size(); ++index) {
    const auto is_there = [index](const auto& each) { return each.client.shard == index; };
    if (std::ranges::none_of(message->receivers, is_there)) continue;
    if (index == loop_.index() && !to_own_too) {
      is_left = true;
      continue;
    }
    Shard& shard = loop_.group()[index];
    const auto bytes = static_cast<int64_t>(HeldBytesOf(*message));
    shard.channels().CountPosted(bytes);
    shard.Post([&channels = shard.channels(), message, bytes] {
      channels.CountPosted(-bytes);
      channels.Deliver(*message);
    });
  }
  return is_left;
}

void Channels::CountPosted(int64_t bytes) {
  constexpr int64_t kPostedBytesMax = 4 << 20;
  const int64_t before = posted_bytes_.fetch_add(bytes);
  if ((before > kPostedBytesMax) != (before + bytes > kPostedBytesMax))
    loop_.shared().counters.message_backlogs += bytes > 0 ? 1 : -1;
}

void Channels::Deliver(const Publication& message) {
  Deliver(message.kind, message.receivers, message.channel, message.text, message.if_forwarded);
}

void Channels::Deliver(ChannelKind kind, const Receivers& receivers, std::string_view channel,
                       std::string_view message, bool if_forwarded) {
  PushBuffers buffers{.receivers = receivers.size()};
  for (const Subscribers::Receiver& receiver : receivers) {
    if (receiver.client.shard != loop_.index()) continue;
    Session* session = clients_.Find(receiver.client.connection);
    if (session != nullptr && (!if_forwarded || Forwards(loop_.settings(), session->origin)))
      PushMessage(*session, {kind, channel, message}, receiver, buffers);
  }
}

void Channels::Notify(uint32_t partition, const KeyNotification& notification) {
  const Settings& settings = loop_.settings();
  const std::string database = "@" + std::to_string(notification.database) + "__:";
  if ((settings.notify_keyspace_events & kNotifyKeyspace) != 0)
    PublishEvent(partition, "__keyspace" + database + notification.key, notification.event);
  if ((settings.notify_keyspace_events & kNotifyKeyevent) != 0)
    PublishEvent(partition, "__keyevent" + database + notification.event, notification.key);
}

// Clients of Redis Cluster subscribe on every node, and would get each event several times.
void Channels::PublishEvent(uint32_t partition, std::string_view channel, std::string_view text) {
  const uint8_t kind = loop_.settings().cluster_share_notifications
                           ? static_cast<uint8_t>(ChannelKind::kPlain)
                           : kForwardedNotification;
  PublishOnAllNodes(StampOf(partition), {kind, channel, text, /*is_notification=*/true});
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
    ApplyPromotion(session);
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
