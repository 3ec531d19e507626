// One node's answers to what its peers say and its operator asks.
#include "tests/simulation/random.h"
#include "tests/unit/cluster/fixtures.h"

namespace server {
namespace {

TEST_CASE("cluster: a proposer needs timely promises and a disk, and uses what all support") {
  LoneNode node(std::nullopt);
  node.peers[3].protocol_version = kProtocolOf040;
  const auto forms = [&] {
    for (const int peer : {2, 3})
      node.cluster.OnFrame(NameOf(peer), PeerFrame::kPrepared, std::string(40, 'c'));
    return node.cluster.formed();
  };
  node.Run(500);
  SUBCASE("the promises come after a pause") { node.cluster.Tick(node.now_ms += 100'000, 0); }
  SUBCASE("the registry cannot be saved") { node.disk_works = false; }
  CHECK_FALSE(forms());
  node.disk_works = true;
  node.Run(4000);
  REQUIRE(forms());
  CHECK(node.cluster.registry()->protocol_version == kProtocolOf040);
}

TEST_CASE("drain: a request whose repetition is refused does not take effect later") {
  for (const auto request : {&Cluster::Drain, &Cluster::Forget}) {
    LoneNode node(RegistryOf(3, 1));
    node.peers[2].leads = {{0, 1, 1}, {kControlGroup, 1, 1}};
    for (const bool is_refused : {false, true}) {
      if (is_refused) node.peers.clear();
      node.Run(5000);
      CHECK((node.cluster.*request)(NameOf(2)).has_value() == is_refused);
      node.Run(50);
      CHECK((node.announced.drain.empty() && node.announced.forget.empty()) == is_refused);
    }
  }
}

TEST_CASE("majority: a node that returns before it is given up stays a member") {
  LoneNode node(RegistryOf(3, 1));
  node.peers[2].leads = {{0, 1, 1}, {kControlGroup, 1, 1}};
  node.peers[2].absent = {NameOf(3)};
  auto away = node.peers.extract(3);
  node.Run(6000);
  REQUIRE(node.cluster.GiveUp({NameOf(3)}).has_value());
  node.Run(500);
  CHECK(node.announced.give_up.size() == 1);
  node.peers.insert(std::move(away));
  node.Run(500);
  CHECK(node.announced.give_up.empty());
}

TEST_CASE("majority: a removed node ignores its old replicas, and no registry revives it") {
  Registry registry = RegistryOf(3, 1);
  Registry rival = registry;
  registry.nodes[0].state = RegistryNode::State::kRemoved;
  registry.placements[0].recreated = IdOf(2);
  LoneNode node(registry);
  node.peers[2].leads = {{0, 1, 1}};
  node.Run(50);
  node.cluster.OnLeader(0, raft::kNobody, 1000);
  CHECK(node.cluster.KnowsLeaders());
  rival.revision += kRevisionsPerEpoch;
  node.cluster.OnFrame(NameOf(2), PeerFrame::kRegistry, Encode(rival));
  CHECK(node.cluster.registry() == registry);
}

TEST_CASE("majority: a late report of a term from before a recovery hides no leader for good") {
  LoneNode node(RegistryOf(3, 2));
  for (const uint32_t id : {0U, 1U}) node.cluster.OnLeader(id, raft::kNobody, 1000);
  node.cluster.OnLeader(0, IdOf(1), 1);
  node.peers[2].leads = {{1, 1, 1}};
  node.Run(1000);
  CHECK_FALSE(node.cluster.KnowsLeaders());  // So far, they may be deposed leaders.
  node.Run(3000);
  CHECK(node.cluster.KnowsLeaders());
  CHECK(node.announced.leads.size() == 1);
}

TEST_CASE("cluster: an announcement is read as it was written, and damage never crashes") {
  Announcement announcement;
  announcement.cluster = std::string(40, 'c');
  announcement.node = NameOf(3);
  announcement.port = 7001;
  announcement.bus_port = 17001;
  announcement.ip = "10.0.0.1";
  announcement.hostname = "node-3";
  announcement.zone = "z";
  announcement.election_timeout_ms = 700;
  announcement.leads = {{0, 7, 3}, {15, 9, 4}, {kControlGroup, 2, 0}};
  announcement.registry = 4;
  announcement.lost = {{3, 2, {.term = 5, .index = 99}}};
  announcement.forget = {NameOf(2)};
  announcement.knows = {{NameOf(1), {"10.0.0.7", 17001}}, {NameOf(2), {"fd00::1", 17002}}};
  const std::string text = Encode(announcement);
  const auto read = DecodeAnnouncement(text);
  REQUIRE(read.has_value());
  CHECK(Encode(*read) == text);
  CHECK(read->election_timeout_ms == 700);
  CHECK(read->leads == announcement.leads);
  CHECK(read->lost == announcement.lost);
  CHECK(read->forget == announcement.forget);
  CHECK(read->knows == announcement.knows);
  CHECK_FALSE(DecodeAnnouncement("").has_value());
  sim::Random random(7);
  for (int i = 0; i < 20'000; ++i) {
    std::string damaged = text;
    damaged[random.Below(damaged.size())] = static_cast<char>(random.Below(256));
    (void)DecodeAnnouncement(damaged.substr(0, random.Below(damaged.size() + 1)));
  }
}

}  // namespace
}  // namespace server
