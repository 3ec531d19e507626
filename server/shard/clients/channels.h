// Delivers published messages, keyspace notifications and Sentinel events to subscribers.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "base/system_random.h"
#include "server/cluster/peer/peers.h"
#include "server/shard/clients/clients.h"
#include "server/shard/clients/message_order.h"

namespace server {

// Redis Sentinels find each other through this channel of the servers that they watch.
inline constexpr std::string_view kSentinelHelloChannel = "__sentinel__:hello";

class Channels final : public ChannelsApi {
 public:
  Channels(ShardLoop& loop, Clients& clients, Peers& peers)
      : loop_(loop), clients_(clients), peers_(peers) {}

  Subscribers& subscribers() override { return loop_.shared().subscribers; }
  int64_t Publish(ChannelKind kind, std::string_view channel, std::string_view message) override;
  bool MayPushMore() override;
  bool IsMaster() const override;
  // The reader gets every message that reaches this shard, except for keyspace notifications. Redis
  // replicas produce their own.
  using Reader =
      std::function<void(ChannelKind, std::string_view channel, std::string_view message)>;
  void set_reader(Reader reader) { reader_ = std::move(reader); }
  void OnFrame(raft::NodeId from, std::string_view frame);  // Another node has published.
  void Notify(uint32_t partition, const KeyNotification& notification);
  // Call it when a replica changes its role, and after it has been flushed.
  void FollowRole(Partition& partition);
  void EndTerm(uint32_t partition);  // The replica publishes no more as a leader.
  // Tells the clients of one Redis what has changed.
  void OnTopology(const Topology& before);

 private:
  using Receivers = std::vector<Subscribers::Receiver>;
  struct Message {
    uint8_t kind;  // A ChannelKind, or kForwardedNotification.
    std::string_view channel;
    std::string_view text;
    bool is_notification = false;
  };
  // A term in which this shard publishes for a partition.
  struct Lead {
    raft::Term term = 0;
    uint64_t since_ms = 0;
    uint64_t revision = 0;
    bool serves = true;  // False: only its last entries have yet to commit.
  };

  struct Frame {
    raft::NodeId from;
    std::string bytes;
  };

  size_t& PushedBytesOfIteration();
  void PublishArrived(size_t kept_bytes_max);
  void PublishArrivedLater();
  void PublishFrame(raft::NodeId from, std::string_view frame);
  void StopServing(uint32_t partition, Lead& lead);
  bool HasOneLeader() const;  // The cluster shows one Redis, and has one partition.
  // It has no sender or number until it is sent.
  MessageStamp StampOf(std::optional<uint32_t> partition) const;
  void PublishEvent(uint32_t partition, std::string_view channel, std::string_view text);
  // Both return the number of receivers on this node.
  int64_t PublishOnAllNodes(const MessageStamp& stamp, Message message);
  int64_t PublishOnNode(raft::NodeId from, const MessageStamp& stamp, const Message& message);
  void SendToPeers(const MessageStamp& stamp, const Message& message);
  void SendOnOwnLinks(MessageStamp stamp, std::string body);
  void Order(raft::NodeId from, const MessageStamp& stamp, MessageOrder::Message message);
  // Delivers the messages that `change` makes ready.
  void ChangeOrder(base::FunctionRef<void(MessageOrder&)> change);
  bool PostToShards(const MessageOrder::Message& message, bool to_own_too);
  void CountPosted(int64_t bytes);  // Any thread may call it.
  void Deliver(const Publication& message);
  void Deliver(ChannelKind kind, const Receivers& receivers, std::string_view channel,
               std::string_view message, bool if_forwarded = false);
  void PushSentinelEvents(const Session& session, const Topology& before);
  void OnSentinelHello();

  ShardLoop& loop_;
  Clients& clients_;
  Peers& peers_;
  Reader reader_;
  const uint64_t sender_ = base::RandomBits() | 1;
  uint64_t last_number_ = 0;
  std::map<uint32_t, Lead> leads_;         // By partition.
  std::atomic<int64_t> posted_bytes_ = 0;  // Of the messages in this shard's mailbox.
  uint64_t sentinel_gone_ms_ = 0;          // A hello after this time is logged.
  std::deque<Frame> arrived_;              // They wait for a later iteration.
  size_t arrived_bytes_ = 0;
  uint64_t pushed_iteration_ = 0;
  size_t pushed_bytes_ = 0;  // In that iteration.
};

}  // namespace server
