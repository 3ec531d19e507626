// Tells the shards where to dial: the endpoints from discovery, and the last known address of each
// node in case no endpoint reaches it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "discovery/strategy.h"
#include "server/cluster/membership/announcement.h"
#include "server/cluster/membership/registry.h"
#include "server/shard/shard_group.h"

namespace server {

class PeerAddresses {
 public:
  PeerAddresses(const Settings& settings, ShardGroup& shards)
      : settings_(settings), shards_(shards) {}

  // Logs the cause if it returns false.
  bool Start(raft::NodeId self);
  void Stop() { discovery_.reset(); }  // Discovery uses the home shard's resolver.
  void Tick(uint64_t now_ms, const std::optional<Registry>& registry);

  // These add to discovery's endpoints. A node learns its own address by reaching itself, which
  // happens through the seeds if it has any.
  void Add(const discovery::Endpoint& endpoint);
  void AddSelf(const std::string& host);
  size_t endpoint_count() const { return endpoints_.size(); }

  void OnAnnouncement(const Announcement& announcement, const std::string& from);
  // Members without an address get the stable name with which they joined, if they have one.
  void AddStableNames(const Registry& registry);
  bool Forget(raft::NodeId node);  // Returns false if the node had no address.
  // Whether every discovered endpoint has been dialled. Only then can a node with an empty disk
  // conclude that no cluster exists.
  bool AllTried() const;
  // Whether this node has just started, and clients probably cannot resolve its name yet.
  bool AwaitsOwnName() const;

 private:
  struct Heard {
    discovery::Endpoint endpoint;
    uint64_t at_ms = 0;
  };

  void Discover(bool hurry);
  void PublishEndpoints();
  void Set(raft::NodeId node, const discovery::Endpoint& endpoint);
  void Publish(raft::NodeId node, const std::optional<discovery::Endpoint>& endpoint);

  const Settings& settings_;
  ShardGroup& shards_;
  raft::NodeId self_ = raft::kNobody;
  std::unique_ptr<discovery::Strategy> discovery_;
  std::vector<discovery::Endpoint> endpoints_;  // Discovery's, as last published.
  std::vector<discovery::Endpoint> added_;
  std::map<raft::NodeId, Heard> heard_;
  uint64_t started_ms_ = 0;
  uint64_t now_ms_ = 0;
};

}  // namespace server
