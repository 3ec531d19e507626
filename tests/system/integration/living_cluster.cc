#include "tests/system/integration/living_cluster.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>

#include "tests/system/integration/client.h"
#include "tests/system/integration/cluster.h"
#include "tests/system/integration/ports.h"

namespace integration {
namespace {

constexpr int kPartitions = 6;
constexpr std::chrono::milliseconds kWritePause(1);

// Empty if there is no such line.
std::string FieldOf(const std::string& text, const std::string& name) {
  const size_t at = text.find(name + ":");
  if (at == std::string::npos) return "";
  const size_t begin = at + name.size() + 1;
  return text.substr(begin, text.find_first_of("\r\n", begin) - begin);
}

std::string WrittenKey(size_t key) { return "key" + std::to_string(key); }

std::vector<std::string> WithFewPartitions(std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), {"--partitions", std::to_string(kPartitions)});
  return arguments;
}

}  // namespace

LivingCluster::LivingCluster(Options options)
    : Cluster(WithFewPartitions(std::move(options.arguments))) {
  REQUIRE(WaitWhole(1));
}

size_t LivingCluster::Add(const std::vector<std::string>& arguments) {
  nodes_.push_back({.port = FreePorts(1), .arguments = nodes_.back().arguments});
  Node& added = nodes_.back();
  added.arguments.insert(added.arguments.end(), arguments.begin(), arguments.end());
  Start(added);
  return nodes_.size() - 1;
}

std::string LivingCluster::NameOf(size_t i) const {
  return Client(nodes_[i].port).Call({"CLUSTER", "MYID"});
}

void LivingCluster::EmptyDisk(size_t i) {
  for (const auto& entry : std::filesystem::directory_iterator(folder(i))) {
    if (entry.path().extension() != ".log") std::filesystem::remove_all(entry.path());
  }
}

void LivingCluster::StartWithFailpoints(size_t i, const std::string& failpoints) {
  ::setenv("LOOMCACHE_FAILPOINTS", failpoints.c_str(), 1);
  node(i).Start();
  ::unsetenv("LOOMCACHE_FAILPOINTS");
}

void LivingCluster::MoveAll() {
  seeds_.clear();
  for (Node& node : nodes_) {
    node.port = FreePorts(1);
    seeds_.push_back(node.port);
  }
  for (Node& node : nodes_) Start(node);
}

void LivingCluster::Move(size_t i) {
  nodes_[i].port = FreePorts(1);
  Start(nodes_[i]);
}

int64_t LivingCluster::Info(size_t i, const std::string& field) const {
  const std::string value = FieldOf(Client(nodes_[i].port).Call({"CLUSTER", "INFO"}), field);
  return value.empty() ? -1 : std::atoll(value.c_str());
}

bool LivingCluster::WaitWhole(int64_t revision_min) const {
  return WaitFor(
      [&] {
        int64_t revision = 0;
        for (const Node& node : nodes_) {
          if (!node.process->IsRunning()) continue;
          const std::string info = Client(node.port).Call({"CLUSTER", "INFO"});
          const int64_t own = std::atoll(FieldOf(info, "cluster_registry_revision").c_str());
          if (own < revision_min || (revision != 0 && own != revision)) return false;
          revision = own;
          if (FieldOf(info, "cluster_state") != "ok") return false;
          if (FieldOf(info, "cluster_lost_replicas") != "0") return false;
          if (FieldOf(info, "cluster_unsettled_groups") != "0") return false;
        }
        return revision > 0;
      },
      kPatientLimit, kLongPause);
}

size_t LivingCluster::ReplicasOn(size_t i, size_t asked) const {
  size_t slots = 0;
  for (const SlotRange& range : Cluster::Slots(nodes_[asked].port)) {
    for (const uint16_t port : range.ports) {
      if (port == nodes_[i].port) slots += static_cast<size_t>(range.last - range.first + 1);
    }
  }
  return (slots * kPartitions + 8192) / 16384;
}

size_t LivingCluster::ShareMin() const { return size_t{kPartitions} * kNodes / size(); }

Writer::Writer(const LivingCluster& cluster)
    : cluster_(cluster),
      ports_(cluster.ports()),
      last_acknowledged_(kKeys),
      last_sent_(kKeys),
      thread_([this] { Write(); }) {}

Writer::~Writer() { Stop(); }

void Writer::Stop() {
  stopping_ = true;
  if (thread_.joinable()) thread_.join();
}

bool Writer::WaitForWrites(uint64_t more) {
  awaited_ = acknowledged_ + more;
  return WaitFor([this] { return acknowledged_ >= awaited_; });
}

void Writer::Write() {
  ClusterClient client(ports_);
  for (uint64_t value = 1; !stopping_; ++value) {
    if (acknowledged_ >= awaited_) std::this_thread::sleep_for(kWritePause);
    const size_t key = value % kKeys;
    last_sent_[key] = value;
    if (client.Call({"SET", WrittenKey(key), std::to_string(value)}) != "OK") continue;
    last_acknowledged_[key] = value;
    ++acknowledged_;
  }
}

bool Writer::HasReached(uint16_t port) const {
  Client client(port);
  if (client.Call({"READONLY"}) != "OK") return false;
  for (size_t key = 0; key < kKeys; ++key) client.Append({"GET", WrittenKey(key)});
  for (const uint64_t value : last_acknowledged_) {
    if (std::strtoull(client.Receive().c_str(), nullptr, 10) < value) return false;
  }
  return true;
}

size_t Writer::Missing() const {
  ClusterClient client(cluster_.ports());
  size_t missing = 0;
  for (size_t key = 0; key < kKeys; ++key) {
    const std::string reply = client.Call({"GET", WrittenKey(key)});
    const uint64_t value = reply == "(nil)" ? 0 : std::strtoull(reply.c_str(), nullptr, 10);
    if (value < last_acknowledged_[key] || value > last_sent_[key]) ++missing;
  }
  return missing;
}

}  // namespace integration
