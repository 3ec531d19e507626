// What the node does for its cluster: joins the pieces that form it, and creates its partitions.
#include <algorithm>

#include "server/cluster/control_access.h"
#include "server/io/system_random.h"
#include "server/logging/logging.h"
#include "server/node/node.h"

namespace server {
namespace {

std::string RandomName() {
  static constexpr char kDigits[] = "0123456789abcdef";
  std::string name;
  for (int i = 0; i < 5; ++i) {
    uint64_t bits = RandomBits();
    for (int digit = 0; digit < 8; ++digit, bits >>= 4) name += kDigits[bits & 15];
  }
  return name;
}

std::string WhyNotStandalone(const Settings& settings, const Registry& registry) {
  if (!settings.cluster_standalone || registry.placements.size() == 1) return {};
  return "'cluster-standalone yes' needs a cluster of one partition, and this one has " +
         std::to_string(registry.placements.size()) +
         ": use 'cluster-forward yes', or copy the data into a new cluster";
}

}  // namespace

bool Node::StartCluster() {
  if (!MakeDiscovery()) return false;
  const storage::NodeMeta& meta = data_directory_->meta();
  std::optional<Registry> known;
  if (!meta.cluster.empty()) {
    known = DecodeRegistry(meta.cluster);
    if (!known) {
      logging::Error("{}: {}", data_directory_->path(), WhyNotARegistry(meta.cluster));
      return false;
    }
    if (const std::string why = WhyNotStandalone(*settings_, *known); !why.empty()) {
      logging::Error("{}", why);
      return false;
    }
    partitions_ = static_cast<uint32_t>(known->placements.size());
  } else if (recovered_[0].contains(0) || store_->Info(0).value_or(std::nullopt)) {
    // A node stores nothing before it is a member. Taken for partition 0, this data would be out of
    // reach, and its log could replace entries that the cluster has committed.
    logging::Error(
        "{} belongs to a single server; for a node of a cluster, set dir to a new folder",
        data_directory_->path());
    return false;
  }
  if (!KeepOldPromises() || !MakeKeeper()) return false;
  StartWatch();
  cluster_ = std::make_unique<Cluster>(config_.settings(), meta.node_id, RandomName(),
                                       std::move(known), ClusterEvents());
  keeper_->Start();
  cluster_->Tick(0, 0);
  // With `bind ""` clients come by the unix socket alone, but nodes have to reach each other.
  const std::vector<std::string> everywhere = {"*", "-::*"};
  const std::vector<std::string>& hosts = settings_->bind.empty() ? everywhere : settings_->bind;
  for (const auto& shard : shards_) {
    if (!shard->peers().Start(hosts, static_cast<int>(settings_->cluster_port))) return false;
  }
  return true;
}

// What its voters promised before a restart holds for as long as it did then, should
// `election-timeout-ms` be lower now: a leader that is cut off may still count on it.
bool Node::KeepOldPromises() {
  const uint64_t before_ms = data_directory_->meta().election_timeout_ms;
  const auto own_ms = static_cast<uint64_t>(settings_->election_timeout_ms);
  if (before_ms > own_ms) {
    logging::Info("election-timeout-ms was {} and is {}: for the first {} ms no replica here votes",
                  before_ms, own_ms, before_ms);
    old_promises_ms_ = before_ms;
    for (const auto& shard : shards_) shard->peers().set_out_of_elections(true);
  }
  if (before_ms >= own_ms) return true;
  storage::NodeMeta changed = data_directory_->meta();
  changed.election_timeout_ms = own_ms;
  return SaveMeta(changed);
}

void Node::EndOldPromises() {
  if (old_promises_end_ms_ == 0) old_promises_end_ms_ = now_ms_ + old_promises_ms_;
  if (now_ms_ < old_promises_end_ms_) return;
  old_promises_ms_ = 0;
  OnAllShards([](Shard& shard) { shard.peers().set_out_of_elections(false); });
  storage::NodeMeta changed = data_directory_->meta();
  changed.election_timeout_ms = static_cast<uint64_t>(settings_->election_timeout_ms);
  SaveMeta(changed);  // Else the next start waits once more.
}

// Settings that only matter when a cluster forms.
void Node::TellWhatCounts(const Registry& registry) const {
  const auto tell = [](const char* setting, int64_t here, size_t formed) {
    if (here == static_cast<int64_t>(formed)) return;
    logging::Warn("{} is {} here, but the cluster was formed with {}, and that is what counts",
                  setting, here, formed);
  };
  tell("partitions", settings_->partitions, registry.placements.size());
  tell("replication-factor", settings_->replication_factor, registry.replication_factor);
}

Cluster::Events Node::ClusterEvents() {
  Shard& home = shards_[0];
  Cluster::Events events;
  events.send = [&home](raft::NodeId to, PeerFrame kind, std::string_view payload) {
    home.peers().Send(to, kind, payload);
  };
  events.save = [this](const Registry& registry) {
    if (const std::string why = WhyNotStandalone(*settings_, registry); !why.empty()) {
      OnFatal(why);
      return false;
    }
    storage::NodeMeta changed = data_directory_->meta();
    changed.cluster_id = registry.cluster_id;
    changed.cluster = Encode(registry);
    return SaveMeta(changed);
  };
  events.adopted = [this](const Registry& registry) { Adopt(registry); };
  events.publish = [this](TopologyPtr topology) { PublishTopology(std::move(topology)); };
  events.announce = [this](const Announcement& announcement) {
    OnAllShards([announcement](Shard& shard) { shard.peers().Announce(announcement); });
  };
  events.may_found = [this] { return MayFound(); };
  events.connected = [&home](raft::NodeId node) { return home.peers().connected(node); };
  events.suspected = [this](raft::NodeId node) { return watch_->Suspects(node); };
  events.transfer = [this](uint32_t partition, raft::NodeId to) {
    OnShard(*ShardOf(partition),
            [partition, to](Shard& shard) { TransferLeadership(shard.hosts(), partition, to); });
  };
  events.lost = [this] { return keeper_->lost(); };
  events.stranded = [this] { return keeper_->stranded(); };
  events.replicas = [this] { return keeper_->records().size(); };
  events.documents = [this] { return documents_->revision(); };
  events.settled = [this](uint32_t partition, uint64_t revision) {
    keeper_->OnSettled(partition, revision);
  };
  events.control_leader = [&home] {
    PartitionHost* host = home.hosts().Find(kControlGroup);
    return host != nullptr && host->partition().serving();
  };
  events.read_registry = [&home](std::function<void(std::optional<std::string>)> done) {
    if (PartitionHost* host = home.hosts().Find(kControlGroup))
      host->Submit(ReadRegistry(std::move(done)));
  };
  events.edit_registry = [&home](uint64_t expected, std::string text,
                                 std::function<void(bool ok)> done) {
    PartitionHost* host = home.hosts().Find(kControlGroup);
    if (host != nullptr) host->Submit(EditRegistry(expected, std::move(text), std::move(done)));
  };
  return events;
}

// The newest registry, which is on the disk.
void Node::Adopt(const Registry& registry) {
  const discovery::PartitionMap map(static_cast<uint32_t>(registry.placements.size()));
  partitions_ = map.partitions();
  if (!formed_) TellWhatCounts(registry);
  formed_ = true;
  registry_revision_ = registry.revision;
  OnAllShards([map, id = registry.cluster_id, level = registry.feature_level](Shard& shard) {
    shard.state().partition_map = map;
    shard.peers().SetCluster(id);
    shard.peers().SetFeatureLevel(level);
    shard.log().SetClusterId(id);
  });
  for (const RegistryNode& node : registry.nodes) {
    if (node.state != RegistryNode::State::kRemoved || heard_.erase(node.id()) == 0) continue;
    shards_.shared().pulses.Forget(node.id());
    watch_->Forget(node.id());
    OnAllShards([id = node.id()](Shard& shard) {
      shard.peers().SetAddress(id, std::nullopt);
      shard.peers().ForgetElectionTimeout(id);
      shard.peers().ForgetHealth(id);
    });
  }
  RememberNames(registry);
  keeper_->SetRegistry(registry);
}

void Node::PublishTopology(TopologyPtr topology) {
  topology_ = topology;
  if (topology->formed && !documents_->known()) {
    // It has just been taken in, and does not know yet who may do what there.
    auto not_yet = std::make_shared<Topology>(*topology);
    not_yet->formed = false;
    topology = std::move(not_yet);
  }
  OnAllShards([topology](Shard& shard) { shard.SetTopology(topology); });
  if (standalone()) standalone()->OnTopology();
}

void Node::OnLeader(uint32_t partition, raft::NodeId leader, raft::Term term) {
  if (!cluster_enabled_) return;
  OnShard(shards_[0], [this, partition, leader, term](Shard&) {
    if (cluster_) cluster_->OnLeader(partition, leader, term);
  });
}

void Node::OnAnnouncement(const std::shared_ptr<const Announcement>& shared,
                          const std::string& from) {
  OnShard(shards_[0], [this, shared, from](Shard& home) {
    const Announcement& announcement = *shared;
    HearFrom(announcement, from);
    HearOf(announcement.knows);
    if (cluster_) cluster_->OnAnnouncement(announcement, home.services().wall_ms(), from);
    if (!formed_) return;
    documents_->OnAnnounced(announcement.documents);
    documents_heard_.OnConfirmed(*NodeIdOf(announcement.node), announcement.documents);
  });
}

void Node::OnFormingFrame(const std::string& from, PeerFrame kind, std::string_view payload) {
  OnShard(shards_[0], [this, from, kind, own = std::string(payload)](Shard&) {
    if (cluster_) cluster_->OnFrame(from, kind, own);
  });
}

}  // namespace server
