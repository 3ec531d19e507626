// Tests when a follower may repeat a read from the leader's proof.
#include "server/partition/execution/replica_read.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "tests/simulation/partition_cluster.h"

namespace server {
namespace {

// The leader has proven `GET key` to a follower.
struct ProvenGet {
  ProvenGet() {
    Set("key", "proven");
    const auto& followers = leader.partition().state().core().followers();
    const auto progress = std::ranges::find(followers, follower.id(), &raft::Progress::id);
    proof = ProveRead(leader.partition(), request, *progress);
    REQUIRE(proof);
  }

  void Set(const std::string& key, const std::string& value) {
    cluster.Ask(leader, {"set", key, value});
    REQUIRE(cluster.RunUntil([this] { return cluster.Converged(); }));
  }

  std::optional<std::string> Repeat() {
    std::string reply;
    resp::Writer writer(reply, 2);
    if (!RepeatRead(follower.partition(), request, *proof, writer)) return std::nullopt;
    return reply;
  }

  sim::PartitionCluster cluster{{}};
  sim::PartitionNode& leader = cluster.WaitForLeader();
  sim::PartitionNode& follower = cluster.FollowerOf(leader);
  const std::vector<std::string_view> args = {"get", "key"};
  const Request request{.command = FindCommand("get"), .args = args};
  std::optional<ReadProof> proof;
};

}  // namespace

TEST_CASE("replica read: a follower gives the leader's reply until the key changes") {
  ProvenGet get;
  CHECK(get.Repeat() == "$6\r\nproven\r\n");
  get.Set("key", "later");
  CHECK_FALSE(get.Repeat());
}

}  // namespace server
