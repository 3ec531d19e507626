// Tests when a follower may repeat a read from the leader's voucher.
#include "server/partition/execution/replica_read.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "tests/simulation/partition_cluster.h"

namespace server {
namespace {

// The leader has vouched for `GET key` to a follower.
struct VouchedGet {
  VouchedGet() {
    Set("key", "proven");
    const auto& followers = leader.partition().state().core().followers();
    const auto progress = std::ranges::find(followers, follower.id(), &raft::Progress::id);
    voucher = VouchForRead(leader.partition(), request, *progress);
    REQUIRE(voucher);
  }

  void Set(const std::string& key, const std::string& value) {
    cluster.Ask(leader, {"set", key, value});
    REQUIRE(cluster.RunUntil([this] { return cluster.Converged(); }));
  }

  std::optional<std::string> Repeat() {
    std::string reply;
    resp::Writer writer(reply, 2);
    if (!RepeatRead(follower.partition(), request, *voucher, writer)) return std::nullopt;
    return reply;
  }

  sim::PartitionCluster cluster{{}};
  sim::PartitionNode& leader = cluster.WaitForLeader();
  sim::PartitionNode& follower = cluster.FollowerOf(leader);
  const std::vector<std::string_view> args = {"get", "key"};
  const Request request{.command = FindCommand("get"), .args = args};
  std::optional<ReadVoucher> voucher;
};

}  // namespace

TEST_CASE("replica read: a follower gives the leader's reply until the key changes") {
  VouchedGet get;
  CHECK(get.Repeat() == "$6\r\nproven\r\n");
  get.Set("key", "later");
  CHECK_FALSE(get.Repeat());
}

}  // namespace server
