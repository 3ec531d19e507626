#include "server/commands/keys/scan_cursor.h"

#include <doctest/doctest.h>

#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

namespace server::commands {
namespace {

// Partitions with their own hash seeds, and one client that scans them.
class ScannedCluster {
 public:
  static constexpr size_t kKeys = 600;

  explicit ScannedCluster(uint32_t partitions) : map(partitions) {
    for (uint32_t id = 0; id < partitions; ++id) Fill(id, id);
  }

  void Fill(uint32_t partition, uint64_t seed) {
    auto& keyspace = keyspaces_[partition] = std::make_unique<storage::Keyspace>(seed);
    for (size_t i = 0; i < kKeys; ++i) {
      const std::string key = "key" + std::to_string(i);
      if (map.SlotsOf(partition).ContainsKey(key))
        keyspace->database(0).PutString(keyspace->Hash(key), "");
    }
  }

  void Move(uint32_t from, uint32_t to, const discovery::SlotSet& slots) {
    if (to == map.groups()) map.AddGroup();
    map.Complete(map.Plan(from, to, slots));
    Fill(from, from);
    Fill(to, to);
  }

  // Returns false at the end. The only partition gets the client's cursor itself.
  bool Step() {
    CountedBulks keys(2);
    if (map.partitions() == 1) {
      cursor = ScanPartition(0, cursor, keys);
    } else {
      const RangeScan range = RangeScan::At(map, cursor);
      const auto [first, last] = range.slots();
      CountedBulks all(2);
      const uint64_t own = ScanPartition(map.PartitionOf(first), range.partitions_cursor(), all);
      const uint64_t next = range.Accept(ScanReply(std::to_string(own), all), keys).value_or(0);
      cursor = range.CursorOf(next != 0 ? first : static_cast<uint16_t>(last + 1), next);
      if (next == 0 && last + 1 == discovery::kSlots) cursor = 0;
    }
    const std::string reply = ScanReply("0", keys);
    for (size_t at = 0; (at = reply.find("key", at + 1)) != std::string::npos;)
      ++seen[reply.substr(at, reply.find('\r', at) - at)];
    CHECK(cursor < uint64_t{1} << 53);
    return cursor != 0;
  }

  discovery::PartitionMap map;
  uint64_t cursor = 0;
  std::map<std::string, int> seen;

 private:
  uint64_t ScanPartition(uint32_t partition, uint64_t from, CountedBulks& keys) {
    const storage::Keyspace& keyspace = *keyspaces_.at(partition);
    return ScanChecked(keyspace.database(0), keyspace.hash_seed(), from, 30,
                       [&keys](const storage::ItemHead& item) { keys.Add(item.key()); });
  }

  std::map<uint32_t, std::unique_ptr<storage::Keyspace>> keyspaces_;
};

}  // namespace

TEST_CASE("scan: each key comes once while nothing moves, also from several ranges") {
  ScannedCluster cluster(3);
  cluster.Move(0, 2, {100, 2000});
  while (cluster.Step()) continue;
  CHECK(cluster.seen.size() == ScannedCluster::kKeys);
  for (const auto& [key, count] : cluster.seen) CHECK(count == 1);
}

TEST_CASE("scan: no key is missed across splits, merges and failovers") {
  for (uint64_t seed = 0; seed < 60; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    ScannedCluster cluster(static_cast<uint32_t>(1 + seed % 3));
    for (int changes = 0; cluster.Step();) {
      if (changes == 8 || random() % 4 != 0) continue;
      ++changes;
      const uint32_t count = cluster.map.partitions();
      const auto slot = static_cast<uint16_t>(random() % discovery::kSlots);
      const uint32_t owner = cluster.map.PartitionOf(slot);
      const auto other = static_cast<uint32_t>(random() % (count + 1));
      if (other == owner) {
        cluster.Fill(owner, random());
      } else if (count > 1 && random() % 2 == 0) {
        cluster.Move(count - 1, 0, cluster.map.SlotsOf(count - 1));
      } else {
        const auto part = random() % 2 == 0 ? discovery::SlotSet(0, slot)
                                            : discovery::SlotSet(slot, discovery::kSlots - 1);
        const discovery::SlotSet& slots = cluster.map.SlotsOf(owner);
        cluster.Move(owner, other, slots.Without(slots.Without(part)));
      }
    }
    CHECK(cluster.seen.size() == ScannedCluster::kKeys);
  }
}

TEST_CASE("scan: a move repeats only the range that is being scanned") {
  ScannedCluster cluster(4);
  while (RangeScan::At(cluster.map, cluster.cursor).slots().first < 8192) cluster.Step();
  cluster.Step();
  cluster.Move(2, 0, cluster.map.SlotsOf(2));
  while (cluster.Step()) continue;
  CHECK(cluster.seen.size() == ScannedCluster::kKeys);
  for (const auto& [key, count] : cluster.seen)
    CHECK((count == 1 || discovery::SlotOf(key) / 4096 == 2));
}

TEST_CASE("scan: a cursor without flags starts at the beginning") {
  for (const uint32_t partitions : {1U, 4U}) {
    for (const uint64_t cursor : {uint64_t{3}, uint64_t{5} << 50, (uint64_t{5} << 50) + 9000}) {
      ScannedCluster cluster(partitions);
      cluster.cursor = cursor;
      while (cluster.Step()) continue;
      CHECK(cluster.seen.size() == ScannedCluster::kKeys);
    }
  }
}

}  // namespace server::commands
