#include "server/client/client_writes.h"

#include <doctest/doctest.h>

#include <utility>
#include <vector>

TEST_CASE("client writes: of each partition the last write is known") {
  server::ClientWrites writes;
  for (const auto& [partition, index] : std::vector<std::pair<uint32_t, raft::Index>>{
           {5, 10}, {5, 11}, {2, 7}, {9, 1}, {5, 12}, {2, 0}, {7, 3}, {7, 4}, {9, 2}}) {
    writes.Note(partition, index);
  }
  std::vector<std::pair<uint32_t, raft::Index>> known;
  for (const auto& write : writes.all()) known.emplace_back(write.partition, write.index);
  CHECK(known == std::vector<std::pair<uint32_t, raft::Index>>{{2, 0}, {5, 12}, {7, 4}, {9, 2}});
}
