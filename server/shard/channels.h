// Delivers published messages, keyspace notifications and Sentinel events to subscribers.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "server/cluster/peer/peers.h"
#include "server/shard/clients.h"

namespace server {

// Redis Sentinels find each other through this channel of the servers that they watch.
inline constexpr std::string_view kSentinelHelloChannel = "__sentinel__:hello";

class Channels final : public ChannelsApi {
 public:
  Channels(ShardLoop& loop, Clients& clients, Peers& peers)
      : loop_(loop), clients_(clients), peers_(peers) {}

  Subscribers& subscribers() override { return loop_.shared().subscribers; }
  int64_t Publish(ChannelKind kind, std::string_view channel, std::string_view message) override;
  // The reader gets every message that reaches this shard, except for keyspace notifications. Redis
  // replicas produce their own.
  using Reader =
      std::function<void(ChannelKind, std::string_view channel, std::string_view message)>;
  void set_reader(Reader reader) { reader_ = std::move(reader); }
  void OnFrame(std::string_view frame);  // Another node has published.
  void Notify(const KeyNotification& notification);
  // Tells the clients of one Redis what has changed.
  void OnTopology(const Topology& before);

 private:
  using Receivers = std::vector<Subscribers::Receiver>;

  int64_t PublishOnAllNodes(ChannelKind kind, std::string_view channel, std::string_view message);
  void PublishEvent(std::string_view channel, std::string_view message);
  // With `if_forwarded`, clients of Redis Cluster do not get the message.
  int64_t PublishOnNode(ChannelKind kind, std::string_view channel, std::string_view message,
                        bool if_forwarded = false);
  void Deliver(ChannelKind kind, const Receivers& receivers, std::string_view channel,
               std::string_view message, bool if_forwarded = false);
  void PushSentinelEvents(const Session& session, const Topology& before);
  void OnSentinelHello();

  ShardLoop& loop_;
  Clients& clients_;
  Peers& peers_;
  Reader reader_;
  uint64_t sentinel_gone_ms_ = 0;  // A hello after this time is logged.
};

}  // namespace server
