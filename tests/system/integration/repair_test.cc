// A node that lost its disk, or part of it, is restored by its peers while clients write.
#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "storage/disk/data_directory.h"
#include "tests/system/integration/client.h"
#include "tests/system/integration/living_cluster.h"

using integration::Client;
using integration::LivingCluster;
using integration::WaitFor;
using integration::Writer;

namespace {

void CheckNothingMissing(Writer& writer) {
  writer.Stop();
  CHECK(writer.acknowledged() > 0);
  CHECK(writer.Missing() == 0);
}

// Proves that the restored node is complete by stopping the other node that has all data.
void CheckServesWithout(LivingCluster& cluster, Writer& writer, size_t other) {
  cluster.node(other).Kill();
  CheckNothingMissing(writer);
}

// Makes the node's next start look like one after a power loss.
void LosePower(LivingCluster& cluster, size_t i) {
  cluster.node(i).Kill();
  const std::string path = cluster.folder(i) + "/node.meta";
  std::string text;
  std::getline(std::ifstream(path), text, '\0');
  auto meta = storage::DecodeNodeMeta(text);
  REQUIRE(meta);
  meta->boot_id = "another boot";
  std::ofstream(path) << storage::EncodeNodeMeta(*meta);
}

std::vector<std::string> FilesIn(const std::string& folder, const std::string& extension) {
  std::vector<std::string> files;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(folder)) {
    if (entry.path().extension() == extension) files.push_back(entry.path());
  }
  std::sort(files.begin(), files.end());
  return files;
}

void FlipBit(const std::string& path, uint64_t offset) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  file.seekg(static_cast<std::streamoff>(offset));
  const auto byte = static_cast<char>(file.get() ^ 1);
  file.seekp(static_cast<std::streamoff>(offset));
  file.put(byte);
}

}  // namespace

TEST_CASE("repair: a node with an empty disk gets its replicas back while clients write") {
  LivingCluster::Options options;
  SUBCASE("one thread") { options.arguments = {"--threads", "1"}; }
  SUBCASE("two threads, so two logs") { options.arguments = {"--threads", "2"}; }
  LivingCluster cluster(options);
  Writer writer(cluster);
  REQUIRE(writer.WaitForWrites(200));
  const std::string before = cluster.NameOf(2);
  const int64_t revision = cluster.Info(0, "cluster_registry_revision");

  cluster.node(2).Kill();
  cluster.EmptyDisk(2);
  cluster.node(2).Start();
  REQUIRE(cluster.WaitWhole(revision + 1));
  CHECK(cluster.NameOf(2) != before);
  CHECK(cluster.Info(0, "cluster_known_nodes") == 3);
  REQUIRE(writer.WaitForWrites(200));
  CheckServesWithout(cluster, writer, 0);
}

TEST_CASE("repair: a flipped bit in a closed segment gives up what it hit, and the node serves") {
  LivingCluster cluster({.arguments = {"--wal-segment-size", "1mb", "--threads", "1"}});
  Writer writer(cluster);
  for (int i = 0; i < 60; ++i) {
    const std::string key = "large" + std::to_string(i);
    REQUIRE(cluster.Call({"SET", key, std::string(100'000, 'x')}) == "OK");
  }
  Client follower(cluster.node(2).port());
  REQUIRE(follower.Call({"READONLY"}) == "OK");
  for (int i = 0; i < 60; ++i) {
    REQUIRE(WaitFor([&] { return follower.Call({"EXISTS", "large" + std::to_string(i)}) == "1"; }));
  }
  const int64_t revision = cluster.Info(0, "cluster_registry_revision");
  cluster.node(2).Kill();
  const std::vector<std::string> segments = FilesIn(cluster.folder(2) + "/wal", ".dat");
  REQUIRE(segments.size() > 3);
  FlipBit(segments[1], 500'000);
  cluster.node(2).Start();
  REQUIRE(cluster.WaitWhole(revision + 1));
  CHECK(cluster.LogOf(2).find("its log is damaged") != std::string::npos);
  CheckServesWithout(cluster, writer, 0);
  for (int i = 0; i < 60; ++i) {
    CHECK(cluster.Call({"STRLEN", "large" + std::to_string(i)}) == "100000");
  }
}

TEST_CASE("repair: a checkpoint store that cannot be opened is put aside") {
  LivingCluster cluster;
  Writer writer(cluster);
  REQUIRE(writer.WaitForWrites(500));
  REQUIRE(Client(cluster.node(2).port()).Call({"SAVE"}) == "OK");
  cluster.node(2).Kill();
  std::ofstream(cluster.folder(2) + "/checkpoints/CURRENT") << "nothing of the kind\n";
  cluster.node(2).Start();
  REQUIRE(cluster.WaitWhole(1));
  CHECK(std::filesystem::exists(cluster.folder(2) + "/checkpoints.damaged"));
  CheckServesWithout(cluster, writer, 0);
}

TEST_CASE("repair: a sync that fails gives up the replicas of its log, and the process goes on") {
  LivingCluster::Options options;
  SUBCASE("of all partitions") { options.arguments = {"--threads", "1"}; }
  SUBCASE("of one log of two") { options.arguments = {"--threads", "2"}; }
  LivingCluster cluster(options);
  Writer writer(cluster);
  REQUIRE(writer.WaitForWrites(100));
  const int64_t revision = cluster.Info(0, "cluster_registry_revision");
  cluster.node(2).Kill();
  cluster.StartWithFailpoints(2, "wal.before_sync=fail@200");
  REQUIRE(writer.WaitForWrites(200));
  REQUIRE(cluster.WaitWhole(revision + 1));
  CHECK(cluster.node(2).IsRunning());
  CHECK(cluster.LogOf(2).find("begins anew") != std::string::npos);
  CheckServesWithout(cluster, writer, 0);
}

TEST_CASE("repair: after a power loss with everysec a node comes back as another replica") {
  LivingCluster cluster({.arguments = {"--appendfsync", "everysec"}});
  Writer writer(cluster);
  REQUIRE(writer.WaitForWrites(200));
  const int64_t revision = cluster.Info(0, "cluster_registry_revision");
  const std::string before = cluster.NameOf(2);
  LosePower(cluster, 2);
  cluster.node(2).Start();
  REQUIRE(cluster.WaitWhole(revision + 1));
  CHECK(cluster.NameOf(2) == before);
  CHECK(cluster.LogOf(2).find("may have forgotten") != std::string::npos);
  CheckServesWithout(cluster, writer, 0);
}

TEST_CASE("repair: after a power loss of two nodes with everysec the partitions go on") {
  LivingCluster cluster({.arguments = {"--appendfsync", "everysec"}});
  Writer writer(cluster);
  REQUIRE(writer.WaitForWrites(200));
  const int64_t revision = cluster.Info(0, "cluster_registry_revision");
  for (const size_t i : {1, 2}) LosePower(cluster, i);
  for (const size_t i : {1, 2}) cluster.node(i).Start();
  REQUIRE(cluster.WaitWhole(revision + 1));
  REQUIRE(writer.WaitForWrites(200));
  CheckNothingMissing(writer);  // Everything was written, though perhaps not synced.
}

TEST_CASE("repair: without an append-only file what one of three nodes has in memory is kept") {
  LivingCluster cluster({.arguments = {"--appendonly", "no"}});
  Writer writer(cluster);
  REQUIRE(writer.WaitForWrites(200));
  writer.Stop();
  for (const uint16_t port : cluster.ports()) {
    Client client(port);
    REQUIRE(client.Call({"WAIT", "2", "10000"}) == "2");
  }
  // WAIT covers only the writes of its own connection.
  REQUIRE(WaitFor([&] { return writer.HasReached(cluster.node(0).port()); }));
  const int64_t revision = cluster.Info(0, "cluster_registry_revision");
  for (const size_t i : {1, 2}) cluster.node(i).Kill();
  for (const size_t i : {1, 2}) cluster.node(i).Start();
  REQUIRE(cluster.WaitWhole(revision + 1));
  CHECK(writer.Missing() == 0);
}

TEST_CASE("repair: without an append-only file a node comes back empty and catches up") {
  LivingCluster cluster({.arguments = {"--appendonly", "no"}});
  Writer writer(cluster);
  REQUIRE(writer.WaitForWrites(200));
  const int64_t revision = cluster.Info(0, "cluster_registry_revision");
  SUBCASE("killed") { cluster.node(2).Kill(); }
  SUBCASE("shut down in order") { CHECK(cluster.node(2).Terminate()); }
  cluster.node(2).Start();
  REQUIRE(cluster.WaitWhole(revision + 1));
  CheckServesWithout(cluster, writer, 0);
}

TEST_CASE("repair: when two of three nodes return with empty disks, the third restores all") {
  LivingCluster cluster({.arguments = {"--appendonly", "no", "--save", ""}});
  Writer writer(cluster);
  REQUIRE(writer.WaitForWrites(200));
  writer.Stop();
  REQUIRE(cluster.Call({"ACL", "SETUSER", "shop", "on", ">secret"}) == "OK");
  for (const uint16_t port : cluster.ports()) {
    REQUIRE(Client(port).Call({"WAIT", "2", "10000"}) == "2");
  }
  REQUIRE(WaitFor([&] { return writer.HasReached(cluster.node(0).port()); }));
  REQUIRE(WaitFor([&] {
    return Client(cluster.node(0).port()).Call({"AUTH", "shop", "secret"}) == "OK";
  }));
  for (const size_t i : {1, 2}) cluster.node(i).Kill();
  for (const size_t i : {1, 2}) cluster.EmptyDisk(i);
  for (const size_t i : {1, 2}) cluster.node(i).Start();
  REQUIRE(WaitFor([&] { return cluster.ReplicasOn(1, 0) + cluster.ReplicasOn(2, 0) == 12; },
                  std::chrono::seconds(120), integration::kLongPause));
  REQUIRE(cluster.WaitWhole(2));
  CHECK(WaitFor([&] {
    return Client(cluster.node(1).port()).Call({"AUTH", "shop", "secret"}) == "OK";
  }));
  CHECK(cluster.Call({"ACL", "DELUSER", "shop"}) == "1");
  CHECK(writer.Missing() == 0);
}

TEST_CASE("repair: an operator continues without a majority, which does no harm by returning") {
  LivingCluster cluster({.arguments = {"--cluster-view", "forwarding"}});
  REQUIRE(cluster.Call({"SET", "key", "old"}) == "OK");
  REQUIRE(cluster.Call({"ACL", "SETUSER", "shop", "on", ">secret"}) == "OK");
  const auto call = [&](size_t i, const std::vector<std::string>& command) {
    return Client(cluster.node(i).port()).Call(command);
  };
  const std::string one = cluster.NameOf(1);
  const std::string two = cluster.NameOf(2);
  CHECK(call(0, {"CLUSTER", "FORGET", one, two}).starts_with("-ERR syntax error"));
  CHECK(call(0, {"CLUSTER", "FORGET", one, "FORCE"}).find("is connected") != std::string::npos);
  REQUIRE(WaitFor([&] { return call(0, {"AUTH", "shop", "secret"}) == "OK"; }));

  // The other two get further than the node that survives.
  cluster.node(0).Kill();
  REQUIRE(cluster.Call({"SET", "key", "lost"}) == "OK");
  REQUIRE(cluster.Call({"ACL", "SETUSER", "lost", "on", ">secret"}) == "OK");
  for (const size_t i : {1, 2}) cluster.node(i).Kill();
  cluster.node(0).Start();
  REQUIRE(cluster.node(0).WaitReady());
  CHECK(call(0, {"CLUSTER", "FORGET", one}).find(" FORCE continues") != std::string::npos);
  std::string reply;
  REQUIRE(WaitFor(
      [&] {
        reply = call(0, {"CLUSTER", "FORGET", one, two, "FORCE"});
        return reply.find("has not been out of reach") == std::string::npos;
      },
      std::chrono::seconds(60), integration::kLongPause));
  CHECK(reply.starts_with("OK 6 of 6 partitions (0 1 2 3 4 5) may lose their latest writes; "));
  REQUIRE(cluster.WaitWhole(2));
  CHECK(cluster.Call({"SET", "key", "new"}) == "OK");

  for (const size_t i : {1, 2}) cluster.node(i).Start();
  for (const size_t i : {1, 2}) {
    REQUIRE(WaitFor([&] { return cluster.LogOf(i).find("is no member") != std::string::npos; }));
    CHECK(WaitFor([&] { return call(i, {"GET", "key"}) == "new"; }));
  }
  CHECK(cluster.Info(0, "cluster_known_nodes") == 1);
  CHECK(call(0, {"GET", "key"}) == "new");
  CHECK(call(0, {"ACL", "SETUSER", "later"}) == "OK");
  CHECK(call(0, {"AUTH", "shop", "secret"}) == "OK");
  CHECK(call(0, {"AUTH", "lost", "secret"}).starts_with("-WRONGPASS"));
}
