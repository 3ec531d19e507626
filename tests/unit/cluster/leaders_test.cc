// Where leaderships go when a node had better not lead.
#include "tests/unit/cluster/fixtures.h"

namespace server {
namespace {

// It leads all six partitions, of which four prefer its peers.
struct LeaderOfSix : LoneNode {
  LeaderOfSix(Unfit own, Unfit second, Unfit third) : LoneNode(RegistryOf(3, 6)) {
    peers[2].unfit = second;
    peers[3].unfit = third;
    Run(500);
    for (uint32_t id = 0; id < 6; ++id) cluster.OnLeader(id, IdOf(1), 1);
    cluster.SetUnfit(own);
  }
};

TEST_CASE("leaders: they leave a slow or busy node a few at a time") {
  for (const Unfit unfit : {Unfit::kSlow, Unfit::kBusy}) {
    LeaderOfSix node(unfit, Unfit::kNo, Unfit::kNo);
    for (const size_t transfers : {2U, 4U, 6U}) {
      node.Run(100);
      CHECK(node.transfers.size() == transfers);
    }
  }
}

TEST_CASE("leaders: nothing moves between nodes that are equally unfit") {
  LeaderOfSix node(Unfit::kSlow, Unfit::kSlow, Unfit::kSlow);
  node.Run(30'000);
  CHECK(node.transfers.empty());
}

TEST_CASE("leaders: a node on a full disk gives way to a slow one, and not to one behind") {
  LeaderOfSix node(Unfit::kFull, Unfit::kBehind, Unfit::kSlow);
  node.Run(100);
  CHECK(node.transfers == std::vector(6, IdOf(3)));
}

TEST_CASE("leaders: a node that runs its log or is stopping is given nothing") {
  Unfit own = Unfit::kNo;
  SUBCASE("by a fit leader") {}
  SUBCASE("by a leader that is behind too") { own = Unfit::kBehind; }
  LeaderOfSix node(own, Unfit::kBehind, Unfit::kStopping);
  node.Run(20'000);
  CHECK(node.transfers.empty());
  node.peers[2].unfit = Unfit::kNo;
  node.Run(1000);
  CHECK(node.transfers == std::vector(2, IdOf(2)));
}

TEST_CASE("leaders: a node that comes back and says what it said before is as fit as before") {
  LeaderOfSix node(Unfit::kNo, Unfit::kSlow, Unfit::kNo);
  auto away = node.peers.extract(2);
  node.Run(100);
  CHECK(node.topology->Find(IdOf(2))->unfit == Unfit::kBehind);
  node.peers.insert(std::move(away));
  node.Run(100);
  CHECK(node.topology->Find(IdOf(2))->unfit == Unfit::kSlow);
}

TEST_CASE("leaders: where no peer can take them, they are not offered all the time") {
  LeaderOfSix node(Unfit::kFull, Unfit::kNo, Unfit::kNo);
  node.Run(60'000);
  CHECK(std::exchange(node.transfers, {}).size() <= 6 * 9);
  node.Run(33'000);
  CHECK(node.transfers.size() == 6);
}

TEST_CASE("leaders: a node knows where to send clients once it has every leader's address") {
  LoneNode node(RegistryOf(3, 1));
  node.cluster.OnLeader(0, IdOf(2), 1);
  CHECK_FALSE(node.cluster.KnowsLeaders());
  node.Run(50);
  CHECK(node.cluster.KnowsLeaders());
}

}  // namespace
}  // namespace server
