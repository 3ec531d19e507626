#include "server/client/client_writes.h"

#include <doctest/doctest.h>

#include <utility>
#include <vector>

TEST_CASE("client writes: of each partition the last write is known") {
  server::ClientWrites writes{discovery::PartitionMap(10)};
  for (const auto& [partition, index] : std::vector<std::pair<uint32_t, raft::Index>>{
           {5, 10}, {5, 11}, {2, 7}, {9, 1}, {5, 12}, {2, 0}, {7, 3}, {7, 4}, {9, 2}}) {
    writes.Note(partition, index);
  }
  std::vector<std::pair<uint32_t, raft::Index>> known;
  for (const auto& write : writes.all()) known.emplace_back(write.partition, write.index);
  CHECK(known == std::vector<std::pair<uint32_t, raft::Index>>{{2, 0}, {5, 12}, {7, 4}, {9, 2}});
}

TEST_CASE("client writes: they follow their slots, and no others") {
  discovery::PartitionMap map(4);
  server::ClientWrites writes(map);
  writes.Note(3, 7);
  map.Complete(map.Plan(0, 1, {0, 9}));
  CHECK_FALSE(writes.FollowMoves(map));
  CHECK(writes.all().at(0).index == 7);

  map.Complete(map.Plan(3, 2, map.SlotsOf(3)));
  map.RetireLastGroup();
  CHECK(writes.FollowMoves(map));
  REQUIRE(writes.all().size() == 1);
  CHECK(writes.all()[0].partition == 2);
  CHECK(writes.all()[0].index == 0);
  CHECK_FALSE(writes.FollowMoves(map));
}
