// Runs this node's Cluster: supplies its inputs, and carries out its decisions on the disk and the
// shards. On a single server it is never started.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/cluster/cluster.h"
#include "server/cluster/leaders/fitness.h"
#include "server/http/protocol/readiness.h"
#include "server/node/admissions.h"
#include "server/node/growth.h"
#include "server/node/node_definitions.h"
#include "server/node/node_replicas.h"
#include "server/node/node_storage.h"
#include "server/node/orderly_shutdown.h"
#include "server/node/peer_access.h"
#include "server/node/peer_addresses.h"
#include "server/node/peer_liveness.h"
#include "server/shard/shard_group.h"

namespace server {

// Keeps the node out of elections after a restart with a lower election-timeout-ms.
//
// Its voters made promises for the old timeout, and an isolated leader's lease may still rely on
// them.
class ElectionHold {
 public:
  ElectionHold(const Settings& settings, ShardGroup& shards, NodeStorage& storage)
      : settings_(settings), shards_(shards), storage_(storage) {}

  bool Start();  // Returns false if a higher timeout cannot be saved.
  void Tick(uint64_t now_ms);
  bool active() const { return hold_ms_ != 0; }

 private:
  bool SaveTimeout();

  const Settings& settings_;
  ShardGroup& shards_;
  NodeStorage& storage_;
  uint64_t hold_ms_ = 0;  // Counts from the first tick.
  uint64_t end_ms_ = 0;
};

// Combines the shards' measurements into the fitness that the node announces.
class NodeLoad {
 public:
  explicit NodeLoad(ShardGroup& shards) : shards_(shards) {}

  Unfit UpdateFitness(uint64_t now_ms, bool stopping, bool lacks_disk);

 private:
  ShardGroup& shards_;
  Fitness fitness_;
};

class Membership {
 public:
  Membership(const Settings& settings, ShardGroup& shards, NodeStorage& storage,
             NodeReplicas& replicas, NodeDefinitions& definitions, OrderlyShutdown& shutdown)
      : settings_(settings),
        shards_(shards),
        storage_(storage),
        replicas_(replicas),
        definitions_(definitions),
        shutdown_(shutdown) {}

  // Opens the replicas and the cluster port. Logs the cause if it returns false.
  bool Start(const Growth& growth);
  void Stop();
  void Tick(uint64_t now_ms, bool lacks_disk);
  // The cluster is formed, led and settled, and this node has nothing new to announce.
  bool idle() const;

  void OnAnnouncement(const Announcement& announcement, const std::string& from);
  // A node of another cluster was refused. Each is reported once.
  void OnForeignNode(const Announcement& announcement, const std::string& host);
  std::string Admit(const MembershipApi::Applicant& applicant);  // Returns the reply in RESP.
  void OnListening() { listening_ = true; }
  void OnDefinitionsKnown();
  void OnDefinitionsChanged();

  PeerAccess& access() { return access_; }
  const PeerAccess& access() const { return access_; }
  Cluster* cluster() const { return cluster_.get(); }  // Null before Start and after Stop.
  // Null until the cluster has formed.
  const Registry* registry() const {
    return cluster_ && cluster_->formed() ? &*cluster_->registry() : nullptr;
  }
  bool IsMember(std::string_view node) const { return registry() && registry()->IsMember(node); }
  bool TriedAllSeeds() const { return addresses_.AllTried(); }
  // Whether this is pod 0 of a cluster that never had another node. It may have founded that
  // cluster with an empty volume, while the pods of the real one were not in DNS.
  bool IsLonePod() const;
  std::vector<PeerStatus> PeerHealth() const { return liveness_.Describe(); }
  http::ReadyFacts ReadyFacts() const;  // Fills in only the facts about the cluster.

  // Any thread may call these.
  bool formed() const { return formed_.load(); }
  // Whether the cluster has yet to adopt features of 0.4.0. The node replicates and votes
  // meanwhile, but serves no client.
  bool AwaitsFeatures() const { return formed() && LacksFeatures(protocol_version_); }
  RegistryStatus registry_status() const {
    return {.revision = registry_revision_,
            .protocol_version = protocol_version_,
            .lost_replicas = lost_replicas_,
            .unsettled_groups = unsettled_groups_,
            .healing = healing_};
  }

 private:
  ClusterEvents MakeEvents();
  std::vector<LostReplica> LostReplicas() const;
  bool MayFound() const;
  bool Save(const Registry& registry);
  void Adopt(const Registry& registry);
  void Announce(const Announcement& announcement);
  void PublishTopology(TopologyPtr topology);

  const Settings& settings_;
  ShardGroup& shards_;
  NodeStorage& storage_;
  NodeReplicas& replicas_;
  NodeDefinitions& definitions_;
  OrderlyShutdown& shutdown_;
  ElectionHold election_hold_{settings_, shards_, storage_};
  PeerAddresses addresses_{settings_, shards_};
  Admissions admissions_{settings_, shards_, addresses_};
  PeerAccess access_{settings_, shards_, definitions_};
  bool listening_ = false;
  PeerLiveness liveness_{settings_, shards_};
  NodeLoad load_{shards_};
  std::unique_ptr<Cluster> cluster_;
  TopologyPtr topology_;  // The last one from cluster_, or null.
  bool all_groups_led_ = false;
  std::map<std::string, std::vector<StrandedReplica>> stranded_;  // As each peer announces them.
  std::shared_ptr<const Announcement> announcement_;  // The last one, which all shards share.
  uint64_t counted_ms_ = 0;  // The last update of lost_replicas_ and unsettled_groups_.
  std::atomic<bool> formed_ = false;
  std::atomic<uint64_t> registry_revision_ = 0;
  std::atomic<uint32_t> protocol_version_ = 0;
  std::atomic<uint64_t> lost_replicas_ = 0;
  std::atomic<uint64_t> unsettled_groups_ = 0;
  std::atomic<HealingStatus> healing_;
};

}  // namespace server
