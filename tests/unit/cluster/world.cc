#include "tests/unit/cluster/world.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <stdexcept>

namespace server {
namespace {

template <typename T>
bool Has(const std::vector<T>& list, const T& item) {
  return std::find(list.begin(), list.end(), item) != list.end();
}

bool SameSet(std::vector<raft::NodeId> a, std::vector<raft::NodeId> b) {
  std::sort(a.begin(), a.end());
  std::sort(b.begin(), b.end());
  return a == b;
}

}  // namespace

std::string NameOf(int node) {
  constexpr char kDigits[] = "0123456789abcdef";
  std::string name;
  for (int i = 0; i < 8; ++i) name += {kDigits[node / 16], kDigits[node % 16]};
  return name + std::string(24, 'a');
}

World::World(int nodes, int expect, uint64_t seed, int partitions_wanted)
    : random(seed), partitions(partitions_wanted) {
  settings_.bootstrap_expect = expect;
  settings_.partitions = partitions;
  settings_.replication_factor = 3;
  settings_.port = 7000;
  settings_.cluster_port = 17000;
  settings_.rebalance_max_moves = kMovesAtOnce;
  for (int i = 1; i <= nodes; ++i) Add();
  for (int i = 1; i <= nodes; ++i) Start(i);
}

World::~World() {
  for (const auto& node : nodes_) node->cluster.reset();
}

int World::Add(const std::string& address) {
  auto node = std::make_unique<Node>();
  node->number = ++last_number_;
  node->id = *NodeIdOf(NameOf(node->number));
  node->address = address.empty() ? "host-" + std::to_string(last_number_) : address;
  own_settings_.push_back(std::make_unique<Settings>(settings_));
  own_settings_.back()->cluster_announce_hostname = node->address;
  nodes_.push_back(std::move(node));
  index_of_[nodes_.back()->id] = size();
  return size();
}

bool World::Step(int i) {
  Node& node = at(i);
  if (node.dead) return false;
  if (node.dies_in < 0) return true;
  node.dead = node.dies_in-- == 0;
  return !node.dead;
}

void World::Start(int i) {
  Node& node = at(i);
  node.dead = false;
  node.hosts.clear();
  for (ReplicaKeeper::Record& record : node.records) {
    const raft::NodeId replica = ReplicaIdOf(IdOf(i), record.generation);
    if (damaged_.contains({record.partition, replica}) &&
        record.state == ReplicaKeeper::State::kLive) {
      record.state = ReplicaKeeper::State::kLost;
    }
  }
  node.keeper = std::make_unique<ReplicaKeeper>(IdOf(i), node.records, KeeperEventsOf(i));
  node.keeper->LoseAtStart({}, [&node](uint32_t) { return node.reach; });
  const std::string id(40, static_cast<char>('a' + ++starts_ % 6));
  node.cluster = std::make_unique<Cluster>(*own_settings_[static_cast<size_t>(i - 1)],
                                           NameOf(node.number), id, node.saved, EventsOf(i));
  node.keeper->Start();
}

void World::Stop(int i) {
  Node& node = at(i);
  node.cluster.reset();
  node.keeper.reset();
  node.hosts.clear();
  std::erase_if(later_, [i](const auto& job) { return job.first == i; });
}

Cluster::Events World::EventsOf(int i) {
  Cluster::Events events;
  events.send = [this, i](raft::NodeId to, PeerFrame kind, std::string_view payload) {
    Post(i, IndexOf(to), kind, payload);
  };
  events.save = [this, i](const Registry& registry) {
    Node& own = at(i);
    if (own.disk_fails || !Step(i)) return false;
    if (own.saved) CHECK(registry.revision > own.saved->revision);
    own.saved = DecodeRegistry(Encode(registry));
    REQUIRE(own.saved.has_value());
    CHECK(*own.saved == registry);
    ++own.saves;
    const auto [known, first] =
        revisions_.try_emplace({registry.cluster_id, registry.revision}, Encode(registry));
    if (!first) CHECK(known->second == Encode(registry));  // There is one control group.
    if (EpochOf(registry.revision) > (newest_ ? EpochOf(newest_->revision) : 0)) newest_ = registry;
    return Step(i);
  };
  events.adopted = [this, i](const Registry& registry) { at(i).keeper->SetRegistry(registry); };
  events.publish = [this, i](TopologyPtr topology) { at(i).topology = std::move(topology); };
  events.features = at(i).features;
  events.lease = [this, i](uint64_t end_ms) { at(i).lease_end_ms = end_ms; };
  events.room = [this, i] { return at(i).room; };
  events.announce = [this, i](const Announcement& announcement) {
    const std::string text = Encode(announcement);
    for (int to = 1; to <= size(); ++to) {
      if (to != i) Post(i, to, PeerFrame::kAnnouncement, text);
    }
  };
  events.connected = [this, i](raft::NodeId id) { return Linked(i, IndexOf(id)); };
  events.transfer = [this](uint32_t partition, raft::NodeId to) {
    ++transfers;
    if (hold_leaders) return;
    Group& group = groups_[partition];
    if (!CanLead(partition, IndexOf(to)) || group.leader == IndexOf(to)) return;
    group.leader = IndexOf(to);
    ++group.term;
  };
  events.lost = [this, i] { return at(i).keeper->lost(); };
  events.stranded = [this, i] { return at(i).keeper->stranded(); };
  events.replicas = [this, i] { return at(i).keeper->replica_count(); };
  events.settled = [this, i](uint32_t partition, uint64_t revision) {
    at(i).keeper->OnSettled(partition, revision);
  };
  events.control_leader = [this, i] { return LeaderOf(kControlGroup) == i; };
  events.control_index = [this] { return newest_ ? newest_->revision : 1; };
  events.read_registry = [this, i](const auto& done) {
    if (at(i).hosts.contains(kControlGroup)) done(committed_.value_or(""));
  };
  events.edit_registry = [this, i](uint64_t expected, std::string text, const auto& done) {
    later_.emplace_back(i, [this, i, expected, text = std::move(text), done] {
      if (LeaderOf(kControlGroup) != i) return done(false);
      if ((newest_ ? newest_->revision : 1) != expected) return done(false);
      REQUIRE(RevisionOf(text) == expected + 1);
      committed_ = text;
      newest_ = DecodeRegistry(text);
      REQUIRE(newest_.has_value());
      if (lose_edit_outcomes && random.Percent(50)) return;
      done(!lose_edit_outcomes || random.Percent(50));
    });
  };
  return events;
}

ReplicaKeeper::Events World::KeeperEventsOf(int i) {
  ReplicaKeeper::Events events;
  events.save = [this, i](const std::vector<ReplicaKeeper::Record>& records) {
    if (at(i).disk_fails || !Step(i)) return false;
    at(i).records = records;
    return Step(i);
  };
  events.open = [this, i](uint32_t partition, raft::NodeId replica,
                          const std::vector<raft::NodeId>& founders) {
    Node& own = at(i);
    if (own.dead) return;
    CAPTURE(partition);
    CHECK(NodeOf(replica) == IdOf(i));
    CHECK_FALSE(own.hosts.contains(partition));
    CHECK_FALSE(damaged_.contains({partition, replica}));
    if (const auto data = own.data.find(partition); data != own.data.end()) {
      CHECK(data->second == replica);  // Otherwise it would use another replica's log.
    } else {
      CHECK_FALSE(lived_[partition].contains(replica));  // It would have lost its state.
    }
    if (!own.data.contains(partition) && founders.empty()) ++copies;
    own.data[partition] = replica;
    const bool is_new = lived_[partition].insert(replica).second;
    own.hosts[partition] = {.replica = replica, .founders = founders, .wanted = {}, .revision = 0};
    const bool founds = !voters.contains(partition) || (founders.size() == 1 && is_new);
    if (!founders.empty() && founds) Found(partition, founders);
  };
  events.wipe = [this, i](uint32_t partition, const std::function<void(bool)>& done) {
    at(i).hosts.erase(partition);
    later_.emplace_back(i, [this, i, partition, done] {
      Node& own = at(i);
      if (own.disk_fails) return done(false);
      if (!Step(i)) return;
      const auto data = own.data.find(partition);
      const bool removed = own.saved && own.saved->IsRemoved(own.id);
      const GroupRestart* restart = own.saved ? own.saved->healing.RestartOf(partition) : nullptr;
      if (data != own.data.end() && !damaged_.contains({partition, data->second}) && !removed &&
          (restart == nullptr || !restart->Discards(data->second))) {
        // While it votes, its group may need what it holds.
        CHECK_FALSE(Has(voters[partition], data->second));
      }
      own.data.erase(partition);
      if (Step(i)) done(true);
    });
  };
  events.recreate = [this, i](uint32_t partition, raft::NodeId replica) {
    Node& own = at(i);
    if (own.dead) return;
    CHECK_FALSE(own.hosts.contains(partition));
    CHECK(own.data.contains(partition));
    own.data[partition] = replica;
    lived_[partition].insert(replica);
    own.hosts[partition] = {.replica = replica, .founders = {replica}, .wanted = {}, .revision = 0};
    Found(partition, {replica});
    later_.emplace_back(i, [this, i, partition] { at(i).keeper->OnRecreated(partition); });
  };
  events.conclude = [this, i](uint32_t partition) {
    later_.emplace_back(i, [this, i, partition] {
      at(i).hosts.erase(partition);
      at(i).keeper->OnConcluded(partition, at(i).reach);
    });
  };
  events.inherit = [this, i](uint32_t partition, raft::Term term) {
    if (groups_[partition].term >= term) return;
    voters[partition] = {at(i).hosts.at(partition).replica};
    groups_[partition] = {.leader = i, .term = term};
  };
  events.close = [this, i](uint32_t partition) { at(i).hosts.erase(partition); };
  events.want = [this, i](uint32_t partition, std::vector<raft::NodeId> wanted, uint64_t revision) {
    const auto host = at(i).hosts.find(partition);
    if (host == at(i).hosts.end()) return;
    host->second.wanted = std::move(wanted);
    host->second.revision = revision;
  };
  return events;
}

void World::Run(uint64_t ms) {
  for (const uint64_t until = now_ + ms; now_ < until; now_ += tick_ms) {
    for (int i = 1; i <= size(); ++i) {
      if (IsUp(i)) at(i).cluster->Tick(now_, static_cast<int64_t>(now_));
      if (IsUp(i)) at(i).keeper->Tick(now_);
    }
    auto jobs = std::move(later_);
    later_.clear();
    for (const auto& [i, job] : jobs) {
      if (IsUp(i) && !at(i).dead) job();
    }
    if (now_ % 50 == 0) StepGroups();
    Deliver();
    for (int i = 1; i <= size(); ++i) {
      if (IsUp(i) && at(i).dead) Stop(i);
    }
    if (now_ % 50 == 0) unsettled_max = std::max(unsettled_max, Unsettled());
  }
}

bool World::RunUntil(const std::function<bool()>& done, uint64_t ms_max) {
  for (const uint64_t until = now_ + ms_max; now_ < until;) {
    if (done()) return true;
    Run(50);
  }
  return done();
}

void World::Deliver() {
  for (size_t left = messages_.size(); left > 0; --left) {
    Message message = std::move(messages_.front());
    messages_.pop_front();
    if (random.Percent(drop_percent) || !Linked(message.from, message.to)) continue;
    if (at(message.to).deaf) continue;
    if (random.Percent(delay_percent) || (hold_prepared && message.kind == PeerFrame::kPrepared)) {
      messages_.push_back(message);
      if (!random.Percent(duplicate_percent)) continue;
    }
    Cluster& to = *at(message.to).cluster;
    if (message.kind == PeerFrame::kAnnouncement) {
      const auto announcement = DecodeAnnouncement(*message.payload);
      REQUIRE(announcement.has_value());
      to.OnAnnouncement(*announcement, static_cast<int64_t>(now_), at(message.from).address);
    } else {
      to.OnFrame(NameOf(at(message.from).number), message.kind, *message.payload);
    }
  }
}

bool World::IsOpen(uint32_t partition, raft::NodeId replica) const {
  const int i = IndexOf(replica);
  if (!IsUp(i)) return false;
  const auto host = at(i).hosts.find(partition);
  return host != at(i).hosts.end() && host->second.replica == replica;
}

bool World::CanLead(uint32_t partition, int i) const {
  if (!IsUp(i) || !at(i).hosts.contains(partition)) return false;
  const std::vector<raft::NodeId>& members = voters.at(partition);
  const auto reached = std::count_if(members.begin(), members.end(), [&](raft::NodeId id) {
    const int other = IndexOf(id);
    return IsOpen(partition, id) && (other == i || Replicates(partition, i, other));
  });
  return Has(members, at(i).hosts.at(partition).replica) &&
         static_cast<size_t>(reached) > members.size() / 2;
}

int World::LeaderOf(uint32_t partition) const {
  const auto group = groups_.find(partition);
  if (group == groups_.end() || group->second.leader == 0) return 0;
  return CanLead(partition, group->second.leader) ? group->second.leader : 0;
}

void World::PassLead(uint32_t partition) {
  Group& group = groups_[partition];
  for (int step = 1; step < size(); ++step) {
    const int next = (group.leader - 1 + step) % size() + 1;
    if (!CanLead(partition, next)) continue;
    group.leader = next;
    ++group.term;
    return;
  }
}

void World::StepGroups() {
  for (const auto& [partition, members] : voters) StepGroup(partition);
}

void World::StepGroup(uint32_t partition) {
  Group& group = groups_[partition];
  std::vector<raft::NodeId>& members = voters[partition];
  if (LeaderOf(partition) == 0) {
    if (IsUp(group.leader)) {
      at(group.leader).cluster->OnLeader(partition, raft::kNobody, group.term);
    }
    group.leader = 0;
    for (const raft::NodeId id : members) {
      // A replica that handed over just before knows at least that it does not lead.
      if (IsOpen(partition, id))
        at(IndexOf(id)).cluster->OnLeader(partition, raft::kNobody, group.term);
      if (CanLead(partition, IndexOf(id))) group.leader = IndexOf(id);
    }
    if (group.leader == 0) return TellStranded(partition);
    ++group.term;
  }
  group.led_ms = now_;
  TellStranded(partition);
  const int leader = group.leader;
  for (const raft::NodeId id : members) {
    const int i = IndexOf(id);
    if (IsOpen(partition, id) && (i == leader || Linked(i, leader))) {
      at(i).cluster->OnLeader(partition, IdOf(leader), group.term);
    }
  }
  const Host& host = at(leader).hosts.at(partition);
  if (host.wanted.empty()) return;
  if (!SameSet(host.wanted, members)) {
    const bool ready = std::all_of(host.wanted.begin(), host.wanted.end(), [&](raft::NodeId id) {
      const int i = IndexOf(id);
      return Has(members, id) || (IsOpen(partition, id) && (i == leader || Linked(i, leader)));
    });
    if (!ready) return;
    if (group.ready_ms == 0) group.ready_ms = now_ + copy_ms;
    if (hold_groups || now_ < group.ready_ms || !random.Percent(20)) return;
    members = host.wanted;
    group.ready_ms = 0;
    return;
  }
  at(leader).cluster->OnOwnSettled(partition, group.term, host.revision);
}

void World::TellStranded(uint32_t partition) {
  const bool leased = newest_ && newest_->healing.leases_since != 0;
  const bool led = now_ - groups_[partition].led_ms < (leased ? 1500 : 5000);
  for (int i = 1; i <= size(); ++i) {
    const auto host = at(i).hosts.find(partition);
    if (!IsUp(i) || host == at(i).hosts.end()) continue;
    std::optional<Stranded> stranded;
    if (!led) stranded.emplace().last = at(i).reach;
    // A joining replica does not know the members yet.
    const std::vector<raft::NodeId>& members = voters[partition];
    if (!led)
      stranded->members.voters =
          Has(members, host->second.replica) ? members : host->second.founders;
    if (!led && partition != kControlGroup && at(i).lease_end_ms < now_ + 1000)
      stranded = Stranded{kUnknownPosition, {}};  // As LeaderWatch does.
    at(i).keeper->OnStranded(partition, std::move(stranded));
  }
}

int World::IndexOf(raft::NodeId id) const {
  const auto found = index_of_.find(NodeOf(id));
  return found == index_of_.end() ? 0 : found->second;
}

bool World::Linked(int a, int b) const { return IsUp(a) && IsUp(b) && !at(a).cut && !at(b).cut; }

bool World::Replicates(uint32_t partition, int a, int b) const {
  const auto ignores = [this, partition](int i, int other) {
    const std::optional<Registry>& saved = at(i).saved;
    if (at(i).deaf || (saved && saved->IsRemoved(IdOf(other)))) return true;
    return saved && partition != kControlGroup && saved->healing.fenced.contains(IdOf(other));
  };
  return Linked(a, b) && !ignores(a, b) && !ignores(b, a);
}

void World::Found(uint32_t partition, const std::vector<raft::NodeId>& founders) {
  if (voters.contains(partition) && voters[partition] != founders) {
    if (Newest().IsRemoved(founders.front())) return;  // The members ignore its group.
    for (int i = 1; i <= size(); ++i) {
      // Otherwise there would be two groups.
      if (at(i).lease_end_ms <= now_ && partition != kControlGroup) continue;
      if (Newest().IsMember(NameOf(at(i).number))) CHECK_FALSE(CanLead(partition, i));
    }
  }
  voters[partition] = founders;
}

void World::Post(int from, int to, PeerFrame kind, std::string_view payload) {
  if (to == 0 || at(from).dead) return;
  if (!last_payload_ || *last_payload_ != payload) {
    last_payload_ = std::make_shared<const std::string>(payload);
  }
  messages_.push_back({from, to, kind, last_payload_});
}

bool World::AllFormed() const {
  for (const auto& node : nodes_) {
    if (!node->cluster || !node->cluster->formed()) return false;
    if (!(*node->cluster->registry() == *nodes_[0]->cluster->registry())) return false;
  }
  return true;
}

const Registry& World::Newest() const {
  if (newest_) return *newest_;
  for (const auto& node : nodes_) {
    if (node->saved) return *node->saved;
  }
  throw std::logic_error("no cluster");
}

size_t World::Unsettled() const {
  if (!newest_) return 0;
  const Registry& newest = *newest_;
  size_t unsettled = 0;
  for (uint32_t id = 0; id < newest.placements.size(); ++id) {
    const auto members = voters.find(id);
    if (members == voters.end()) continue;
    unsettled += SameSet(members->second, newest.placements[id].replicas) ? 0 : 1;
  }
  return unsettled;
}

std::string World::WhyNotQuiet() const {
  const Registry& newest = Newest();
  for (int i = 1; i <= size(); ++i) {
    if (!IsUp(i) && newest.IsMember(NameOf(at(i).number))) {
      return "node " + std::to_string(i) + " is down";
    }
  }
  for (const auto& [id, members] : voters) {
    const GroupPlacement* place = newest.PlacementOf(id);
    const std::string group = "group " + std::to_string(id);
    if (!SameSet(members, place->replicas)) {
      std::string text =
          group + ", led by " + std::to_string(LeaderOf(id)) + ", has other members:";
      for (const raft::NodeId voter : members) {
        text += " " + std::to_string(IndexOf(voter)) + "/" + std::to_string(GenerationOf(voter));
      }
      return text;
    }
    for (const raft::NodeId replica : place->replicas) {
      if (!IsOpen(id, replica)) return group + " lacks one on " + std::to_string(IndexOf(replica));
    }
  }
  for (int i = 1; i <= size(); ++i) {
    const std::string node = "node " + std::to_string(i);
    if (!IsUp(i)) continue;
    const auto& registry = at(i).cluster->registry();
    if (!registry || registry->revision != newest.revision) return node + " is behind";
    for (const auto& [partition, data] : at(i).data) {
      const GroupPlacement& placement = *newest.PlacementOf(partition);
      // A removed node keeps the files of a group that has lost its majority.
      const bool kept = newest.IsRemoved(data) && placement.recreated != raft::kNobody &&
                        !at(i).hosts.contains(partition);
      if (placement.ReplicaOn(data) != data && !kept) {
        return node + " still holds " + std::to_string(partition);
      }
    }
    if (newest.IsMember(NameOf(at(i).number)) && at(i).cluster->UnsettledPartitions() != 0) {
      return node + " does not know that all is settled";
    }
  }
  return "";
}

void World::LoseAll(int i) {
  REQUIRE(!IsUp(i));
  for (ReplicaKeeper::Record& record : at(i).records) {
    if (record.partition == kControlGroup || record.state != ReplicaKeeper::State::kLive) continue;
    record.state = ReplicaKeeper::State::kLost;
    damaged_.insert({record.partition, ReplicaIdOf(IdOf(i), record.generation)});
  }
}

void World::Damage(int i, uint32_t partition) {
  Node& node = at(i);
  const auto data = node.data.find(partition);
  REQUIRE(data != node.data.end());
  damaged_.insert({partition, data->second});
  if (!IsUp(i)) return;
  node.hosts.erase(partition);
  node.keeper->OnLost(partition, "its log is damaged");
}

}  // namespace server
