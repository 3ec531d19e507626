// A reply that has no room for its copies reaches another node or thread in pieces.
#include <deque>

#include "tests/simulation/scenarios/large_strings.h"
#include "tests/simulation/workloads/wire.h"

namespace sim {
namespace {

std::string BulkReplyOf(const std::string& value) {
  return "$" + std::to_string(value.size()) + "\r\n" + value + "\r\n";
}

void StoreAndFill(Fleet& fleet) {
  Client client(fleet.cluster);
  client.timeout = 60 * kSecond;
  client.Insist({"SET", "k", UploadValue('a')});
  client.Insist({"SET", "{k}small", "1"});
  for (int page = 0; page < 1000; ++page) {
    if (client.Call({"SET", std::to_string(page), std::string(60'000, '\0')}).text != "OK") break;
  }
  fleet.Run(3 * kSecond);
}

uint64_t ResidentOn(Fleet& fleet, Seat seat) {
  return InfoNumber(fleet, seat, "memory", "used_memory_rss");
}

TEST_CASE("download: a full store returns a large string through any node, in order") {
  Plan plan = UploadPlan(/*partitions=*/1, "noeviction");
  SUBCASE("one partition") {}
  SUBCASE("partitions and threads") {
    plan.partitions = 4;
    plan.settings["threads"] = "2";
  }
  Fleet fleet(plan);
  fleet.Form();
  StoreAndFill(fleet);
  const std::string bulk = BulkReplyOf(UploadValue('a'));
  const std::string get = ToResp({"GET", "k"});
  const std::string small = ToResp({"GET", "{k}small"});
  const auto ask = [&](Seat seat, const std::string& requests) {
    RawConnection reader(fleet.cluster, seat);
    reader.Write(requests + ToResp({"PING"}));
    return AwaitOutput(fleet, reader, "+PONG\r\n");
  };
  for (const Seat seat : {1, 2, 3}) {
    CHECK((ask(seat, small + get + small + get) ==
           "$1\r\n1\r\n" + bulk + "$1\r\n1\r\n" + bulk + "+PONG\r\n"));
    CHECK(
        (ask(seat, ToResp({"CLIENT", "TRACKING", "ON"}) + get) == "+OK\r\n" + bulk + "+PONG\r\n"));
    const std::string del = ToResp({"DEL", "a"}) + ToResp({"DEL", "b"}) + ToResp({"DEL", "c"});
    CHECK((ask(seat, del + get + del) ==
           ":0\r\n:0\r\n:0\r\n" + bulk + ":0\r\n:0\r\n:0\r\n+PONG\r\n"));
    CHECK(ask(seat, ToResp({"CLIENT", "REPLY", "SKIP"}) + get) == "+PONG\r\n");
  }
  const Seat follower = fleet.Leader(fleet.registry().map.OwnerOf("k")) % 3 + 1;
  CHECK((ask(follower, get + ToResp({"DEL", "k"}) + get) == bulk + ":1\r\n$-1\r\n+PONG\r\n"));
  CHECK(fleet.cluster.Settle());
}

TEST_CASE("download: a crowd reads a long list through a full follower") {
  constexpr size_t kElements = 12'000;
  Fleet fleet(UploadPlan(/*partitions=*/1, "noeviction"));
  fleet.Form();
  Client client(fleet.cluster);
  std::string reply = "*" + std::to_string(kElements) + "\r\n";
  for (size_t first = 0; first < kElements; first += 100) {
    Words push = {"RPUSH", "list"};
    for (size_t i = first; i < first + 100; ++i)
      reply += BulkReplyOf(push.emplace_back(std::to_string(i) + std::string(1000, 'x')));
    client.Insist(push);
  }
  StoreAndFill(fleet);
  std::deque<RawConnection> readers;
  for (int i = 0; i < 8; ++i) {
    readers.emplace_back(fleet.cluster, fleet.Leader(0) % 3 + 1)
        .Write(ToResp({"LRANGE", "list", "0", "-1"}) + ToResp({"PING"}));
  }
  for (RawConnection& reader : readers)
    CHECK((AwaitOutput(fleet, reader, "+PONG\r\n") == reply + "+PONG\r\n"));
}

TEST_CASE("download: a crowd of stalled readers stays within the pools, and holds up nobody") {
  Fleet fleet(UploadPlan(/*partitions=*/1, "noeviction"));
  fleet.Form();
  StoreAndFill(fleet);
  const Seat follower = fleet.Leader(0) % 3 + 1;
  std::deque<RawConnection> readers;
  for (int i = 0; i < 120; ++i) readers.emplace_back(fleet.cluster, follower).SetWindow(0);
  fleet.Run(2 * kSecond);
  for (RawConnection& reader : readers) reader.Write(ToResp({"GET", "k"}));
  fleet.Run(5 * kSecond);
  readers.back().SetWindow(RawConnection::kUnlimited);
  CHECK((AwaitOutput(fleet, readers.back(), "a\r\n") == BulkReplyOf(UploadValue('a'))));
  CHECK(InfoNumber(fleet, follower, "stats", "evicted_clients") == 0);
}

TEST_CASE("download: stalled readers of overwritten values do not empty a cache") {
  Fleet fleet(UploadPlan(/*partitions=*/1, "allkeys-lru"));
  fleet.Form();
  Client client(fleet.cluster);
  client.timeout = 60 * kSecond;
  for (int page = 0; page < 1000; ++page)
    client.Insist({"SET", std::to_string(page), std::string(60'000, '\0')});
  const Words set = {"SET", "k", UploadValue('a', kUploadBytes / 4)};
  client.Insist(set);
  fleet.Run(3 * kSecond);
  const uint64_t before = std::stoull(client.Insist({"DBSIZE"}).text);
  Seat seat = fleet.Leader(0);
  SUBCASE("on the leader") {}
  SUBCASE("on a follower") { seat = seat % 3 + 1; }
  std::deque<RawConnection> readers;
  for (int i = 0; i < 12; ++i) {
    readers.emplace_back(fleet.cluster, seat).SetWindow(0);
    readers.back().Write(ToResp({"GET", "k"}));
    fleet.Run(300 * kMillisecond);
    client.Insist(set);
  }
  CHECK(std::stoull(client.Insist({"DBSIZE"}).text) > before * 3 / 4);
}

TEST_CASE("download: a slow reader gets the value as it was, or is closed") {
  Fleet fleet(UploadPlan(/*partitions=*/1, "noeviction"));
  fleet.Form();
  StoreAndFill(fleet);
  const Seat leader = fleet.Leader(0);
  const std::string bulk = BulkReplyOf(UploadValue('a'));
  RawConnection reader(fleet.cluster, leader % 3 + 1);
  reader.SetWindow(100'000);
  reader.Write(ToResp({"GET", "k"}) + ToResp({"PING"}));
  fleet.Run(kSecond);
  const uint64_t resident = ResidentOn(fleet, leader);
  const auto is_freed = [&] { return ResidentOn(fleet, leader) < resident - kUploadBytes / 2; };
  const auto gets_all = [&] {
    reader.SetWindow(RawConnection::kUnlimited);
    return AwaitOutput(fleet, reader, "+PONG\r\n") == bulk + "+PONG\r\n";
  };
  const auto is_closed = [&] {
    reader.SetWindow(RawConnection::kUnlimited);
    return fleet.Until([&] { return reader.closed(); }, 10 * kSecond) &&
           bulk.starts_with(reader.TakeOutput());
  };

  SUBCASE("a long pause") {
    fleet.Run(70 * kSecond);
    CHECK(gets_all());
  }
  SUBCASE("a deletion and a split") {
    CHECK(fleet.Ask(leader, {"DEL", "k"}) == "1");
    REQUIRE(Client(fleet.cluster).Insist({"CLUSTER", "PARTITIONS", "2"}).text == "OK");
    fleet.Run(5 * kSecond);
    CHECK(gets_all());
  }
  SUBCASE("a disconnect") {
    CHECK(fleet.Ask(leader, {"DEL", "k"}) == "1");
    fleet.Run(2 * kSecond);
    CHECK_FALSE(is_freed());
    reader.Reset();
    CHECK(fleet.Until(is_freed, 5 * kSecond));
  }
  SUBCASE("the reader's node dies") {
    CHECK(fleet.Ask(leader, {"DEL", "k"}) == "1");
    fleet.Kill({leader % 3 + 1});
    CHECK(fleet.Until(is_freed));
    fleet.StartStopped();
  }
  SUBCASE("a deleted value whose memory the keys miss") {
    CHECK(fleet.Ask(leader, {"DEL", "k"}) == "1");
    CHECK(fleet.Until(is_freed, 15 * kSecond));
    CHECK(is_closed());
  }
  SUBCASE("the value's node dies") {
    fleet.Kill({leader});
    CHECK(is_closed());
    fleet.StartStopped();
  }
  CHECK(fleet.cluster.Settle());
}

}  // namespace
}  // namespace sim
