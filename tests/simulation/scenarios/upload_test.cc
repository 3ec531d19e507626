// A string that has no room for its copies reaches its leader in pieces.
#include <deque>

#include "storage/keyspace/string_buffer.h"
#include "tests/simulation/scenarios/large_strings.h"
#include "tests/simulation/workloads/wire.h"

namespace sim {
namespace {

TEST_CASE("upload: each command that stores a string works as for a small one, through any node") {
  Fleet fleet(UploadPlan(/*partitions=*/3, "noeviction"));
  fleet.Form();
  const auto ask = [&](Seat seat, const std::vector<Words>& commands) {
    Client client(fleet.cluster, seat);
    client.timeout = 60 * kSecond;
    return TextOf({Reply::Kind::kArray, "", client.Pipeline(commands)});
  };
  const auto holds = [&](char letter) {
    return Client(fleet.cluster).Insist({"GET", "k"}).text == UploadValue(letter);
  };
  CHECK(ask(1, {{"SET", "k", "1"}, {"SET", "k", UploadValue('a')}, {"TTL", "k"}}) == "[OK OK -1]");
  CHECK(holds('a'));
  CHECK(ask(2, {{"SET", "k", UploadValue('b'), "NX"}, {"SETNX", "k", UploadValue('b')}}) ==
        "[nil 0]");
  CHECK(ask(3, {{"SET", "k", UploadValue('b'), "EX", "0"}}).starts_with("[-ERR invalid expire"));
  CHECK(ask(3, {{"SET", "k", UploadValue('b'), "GET"}}).starts_with("[-OOM"));
  CHECK(holds('a'));
  CHECK(ask(2, {{"SET", "k", UploadValue('c'), "XX", "EXAT", "4000000000"},
                {"SET", "k", UploadValue('d'), "KEEPTTL"},
                {"EXPIRETIME", "k"}}) == "[OK OK 4000000000]");
  CHECK(holds('d'));
  CHECK(ask(3, {{"SETEX", "k", "1000", UploadValue('e')}, {"PERSIST", "k"}}) == "[OK 1]");
  CHECK(holds('e'));
  CHECK(ask(1, {{"CACHE.SET", "k", UploadValue('f'), "TAGS", "1", "t"}, {"CACHE.TAGS", "k"}}) ==
        "[OK [t]]");
  fleet.Kill({1, 2, 3});
  fleet.StartStopped();
  CHECK(holds('f'));
  CHECK(TextOf(Client(fleet.cluster).Insist({"CACHE.TAGS", "k"})) == "[t]");
  CHECK(KeyBytesOn(fleet, 1) < kUploadBytes * 3 / 2);
  CHECK(fleet.cluster.Settle());
}

TEST_CASE("upload: a full cache evicts for the bytes that have arrived, and for nothing else") {
  constexpr size_t kPageBytes = 60'000;
  Fleet fleet(UploadPlan(/*partitions=*/1, "allkeys-lru"));
  fleet.Form();
  Client client(fleet.cluster);
  for (int page = 0; page < 1000; ++page)
    client.Insist({"SET", std::to_string(page), std::string(kPageBytes, '\0')});
  fleet.Run(3 * kSecond);
  const auto pages = [&] { return std::stoull(client.Insist({"DBSIZE"}).text); };
  const uint64_t before = pages();
  REQUIRE(before < 1000);

  RawConnection sender(fleet.cluster, fleet.Leader(0) % 3 + 1);
  const std::string request = ToResp({"SET", "k", UploadValue('a')});
  sender.Write(std::string_view(request).substr(0, 1 << 20));
  fleet.Run(3 * kSecond);
  CHECK((before - pages()) * kPageBytes < storage::kHeapStringBytesMax + (1 << 20));
  sender.Write(std::string_view(request).substr(1 << 20));
  CHECK(AwaitOutput(fleet, sender, "\r\n") == "+OK\r\n");
  fleet.Run(3 * kSecond);
  CHECK((before - pages()) * kPageBytes < kUploadBytes * 9 / 8);

  const uint64_t left = pages();
  sender.Write(ToResp({"SET", "huge", std::string(60 << 20, '\0')}) + ToResp({"PING"}));
  CHECK(AwaitOutput(fleet, sender, "+PONG\r\n").starts_with("-OOM"));
  CHECK(pages() == left);
}

TEST_CASE("upload: concurrent ones take turns, so they do not empty a cache") {
  Fleet fleet(UploadPlan(/*partitions=*/1, "allkeys-lru"));
  fleet.Form();
  Client client(fleet.cluster);
  for (int page = 0; page < 1000; ++page)
    client.Insist({"SET", std::to_string(page), std::string(60'000, '\0')});
  fleet.Run(3 * kSecond);
  const uint64_t before = std::stoull(client.Insist({"DBSIZE"}).text);
  std::deque<RawConnection> senders;
  for (int i = 0; i < 8; ++i) {
    senders.emplace_back(fleet.cluster, fleet.Leader(0))
        .Write(ToResp({"SET", "k", UploadValue('a', kUploadBytes / 2)}));
  }
  for (RawConnection& sender : senders) CHECK(AwaitOutput(fleet, sender, "\r\n") == "+OK\r\n");
  CHECK(std::stoull(client.Insist({"DBSIZE"}).text) > before / 2);
}

TEST_CASE("upload: an empty store takes a string of any size that fits") {
  Fleet fleet(UploadPlan(/*partitions=*/1, "noeviction"));
  fleet.Form();
  Client client(fleet.cluster, fleet.Leader(0));
  client.timeout = 60 * kSecond;
  for (size_t megabytes = 6; megabytes <= 16; ++megabytes) {
    CAPTURE(megabytes);
    CHECK(client.Call({"SET", "k", UploadValue('a', megabytes << 20)}).text == "OK");
    client.Insist({"DEL", "k"});
    fleet.Run(2 * kSecond);
  }
}

TEST_CASE("upload: it may end in the reserve of a store") {
  Fleet fleet(UploadPlan(/*partitions=*/1, "noeviction"));
  fleet.Form();
  Client client(fleet.cluster, fleet.Leader(0));
  client.timeout = 60 * kSecond;
  const uint64_t limit = InfoNumber(fleet, 1, "memory", "maxmemory");
  for (int page = 0; KeyBytesOn(fleet, 1) + kUploadBytes < limit - limit / 18; ++page) {
    client.Insist({"SET", std::to_string(page), std::string(60'000, '\0')});
    fleet.Run(20 * kMillisecond);
  }
  CHECK(client.Call({"SET", "k", UploadValue('a')}).text == "OK");
  CHECK(fleet.Ask(fleet.Leader(0), {"COMMANDLOG", "GET", "1", "LARGE-REQUEST"})
            .contains(std::to_string(kUploadBytes)));
  CHECK(client.Call({"SET", "other", UploadValue('a')}).text.starts_with("OOM"));
  client.Insist({"DEL", "k"});
  CHECK(fleet.cluster.Settle());
}

TEST_CASE("upload: a node with free memory does not send the whole request to a full leader") {
  Fleet fleet(UploadPlan(/*partitions=*/1, "allkeys-lru"));
  fleet.Form();
  const Seat large = fleet.Leader(0) % 3 + 1;
  fleet.Shutdown(large);
  fleet.node(large).hardware.container_bytes *= 3;
  fleet.node(large).settings["maxmemory-work"] = "14mb";
  fleet.StartStopped();
  Client client(fleet.cluster, large);
  client.timeout = 60 * kSecond;
  for (int page = 0; page < 1000; ++page)
    client.Insist({"SET", std::to_string(page), std::string(60'000, '\0')});
  REQUIRE(fleet.Leader(0) != large);
  CHECK(client.Call({"SET", "k", UploadValue('a')}).text == "OK");
}

TEST_CASE("upload: nodes with free memory pass the request whole, so SET with GET works") {
  Plan plan = UploadPlan(/*partitions=*/1, "noeviction");
  plan.hardware.container_bytes *= 3;
  plan.settings["maxmemory-work"] = "14mb";
  Fleet fleet(plan);
  fleet.Form();
  fleet.Run(3 * kSecond);
  Client client(fleet.cluster, fleet.Leader(0) % 3 + 1);
  client.timeout = 60 * kSecond;
  client.Insist({"SET", "k", "old"});
  CHECK(client.Call({"SET", "k", UploadValue('a'), "GET"}).text == "old");
}

TEST_CASE("upload: it outlasts a failover, and leaves nothing behind if it does not end") {
  Fleet fleet(UploadPlan(/*partitions=*/1, "noeviction"));
  fleet.Form();
  const Seat leader = fleet.Leader(0);
  const Seat seat = leader % 3 + 1;
  RawConnection sender(fleet.cluster, seat);
  const std::string request = ToResp({"SET", "k", UploadValue('a')});
  const std::string_view half = std::string_view(request).substr(0, request.size() / 2);
  const auto has_staged = [&] { return KeyBytesOn(fleet, seat) > kUploadBytes / 4; };
  sender.Write(half);
  REQUIRE(fleet.Until(has_staged));
  CHECK(fleet.Ask(seat, {"EXISTS", "k"}) == "0");

  SUBCASE("a failover") {
    sender.Write(request.substr(half.size()));
    fleet.Run(20 * kMillisecond);
    fleet.Kill({leader});
    CHECK(AwaitOutput(fleet, sender, "\r\n") == "+OK\r\n");
    fleet.StartStopped();
    CHECK((Client(fleet.cluster).Insist({"GET", "k"}).text == UploadValue('a')));
  }
  SUBCASE("a disconnect") {
    sender.Reset();
    CHECK(fleet.Until([&] { return !has_staged(); }, 2 * kSecond));
  }
  SUBCASE("a client that stalls") {
    CHECK(fleet.Until([&] { return !has_staged(); }));
    sender.Write(request.substr(half.size()) + ToResp({"EXISTS", "k"}));
    CHECK(AwaitOutput(fleet, sender, ":0\r\n").starts_with("-TRYAGAIN"));
  }
  SUBCASE("rights that end") {
    REQUIRE(fleet.Ask(seat, {"ACL", "SETUSER", "default", "-set"}) == "OK");
    sender.Write(request.substr(half.size()) + ToResp({"EXISTS", "k"}));
    CHECK(AwaitOutput(fleet, sender, ":0\r\n").starts_with("-NOPERM"));
    CHECK(fleet.Until([&] { return !has_staged(); }, 2 * kSecond));
    REQUIRE(fleet.Ask(seat, {"ACL", "SETUSER", "default", "+set"}) == "OK");
  }
  CHECK(fleet.cluster.Settle());
}

TEST_CASE("upload: a value whose key moves meanwhile is stored whole, or not at all") {
  Fleet fleet(UploadPlan(/*partitions=*/1, "noeviction"));
  fleet.Form();
  std::deque<RawConnection> senders;
  const Words keys = {"a", "b"};  // A split separates them.
  const std::string value = UploadValue('a', kUploadBytes * 3 / 4);
  for (const std::string& key : keys)
    senders.emplace_back(fleet.cluster, 1).Write(ToResp({"SET", key, value}).substr(0, 4 << 20));
  fleet.Run(kSecond);
  REQUIRE(Client(fleet.cluster).Insist({"CLUSTER", "PARTITIONS", "2"}).text == "OK");
  REQUIRE(fleet.Until([&] { return fleet.registry().map.SlotsOf(1).size() > 7000; }));
  std::string replies;
  for (size_t i = 0; i < keys.size(); ++i) {
    senders[i].Write(ToResp({"SET", keys[i], value}).substr(4 << 20));
    const std::string reply = AwaitOutput(fleet, senders[i], "\r\n");
    const std::string stored = Client(fleet.cluster).Insist({"GET", keys[i]}).text;
    CHECK((stored == value) == (reply == "+OK\r\n"));
    replies += reply;
  }
  CHECK(replies.contains("+OK"));
  CHECK(replies.contains("-TRYAGAIN"));
  CHECK(fleet.cluster.Settle());
}

}  // namespace
}  // namespace sim
