#include "tests/system/integration/living_cluster.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "tests/system/integration/client.h"
#include "tests/system/integration/cluster.h"
#include "tests/system/integration/ports.h"

namespace integration {
namespace {

constexpr uint16_t kFounders = 3;
constexpr uint16_t kPorts = 10;  // A node may use several over time.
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

}  // namespace

LivingCluster::LivingCluster(Options options) : options_(std::move(options)) {
  const uint16_t first = FreePorts(kPorts);
  for (uint16_t i = 0; i < kPorts; ++i) ports_.push_back(static_cast<uint16_t>(first + i));
  for (uint16_t i = 0; i < kFounders; ++i) seeds_.push_back(NewPort());
  nodes_.resize(kFounders);
  for (uint16_t i = 0; i < kFounders; ++i) {
    nodes_[i].port = seeds_[i];
    nodes_[i].folder = std::make_unique<TemporaryFolder>();
    Make(nodes_[i]);
  }
  REQUIRE(WaitWhole(1));
}

// Stops all nodes concurrently, like ~Cluster.
LivingCluster::~LivingCluster() {
  for (const Node& node : nodes_) node.process->Signal(SIGTERM);
}

uint16_t LivingCluster::NewPort() { return ports_.at(next_port_++); }

std::string LivingCluster::Seeds() const {
  std::string seeds;
  for (const uint16_t port : seeds_) {
    seeds += (seeds.empty() ? "127.0.0.1:" : ",127.0.0.1:") + std::to_string(port + 10000);
  }
  return seeds;
}

void LivingCluster::Make(Node& node) {
  std::vector<std::string> arguments = {"--cluster-enabled",
                                        "yes",
                                        "--discovery",
                                        "static",
                                        "--seeds",
                                        Seeds(),
                                        "--bootstrap-expect",
                                        std::to_string(kFounders),
                                        "--partitions",
                                        std::to_string(kPartitions)};
  arguments.insert(arguments.end(), options_.arguments.begin(), options_.arguments.end());
  node.process = std::make_unique<ServerProcess>(ServerProcess::Options{
      .port = node.port, .directory = node.folder->path(), .arguments = std::move(arguments)});
}

size_t LivingCluster::Add(const std::vector<std::string>& arguments) {
  options_.arguments.insert(options_.arguments.end(), arguments.begin(), arguments.end());
  Node& node = nodes_.emplace_back();
  node.port = NewPort();
  node.folder = std::make_unique<TemporaryFolder>();
  Make(node);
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
    node.port = NewPort();
    seeds_.push_back(node.port);
  }
  for (Node& node : nodes_) Make(node);
}

void LivingCluster::Move(size_t i) {
  nodes_[i].port = NewPort();
  Make(nodes_[i]);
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

size_t LivingCluster::ShareMin() const { return size_t{kPartitions} * kFounders / size(); }

std::string LivingCluster::LogOf(size_t i) const {
  std::stringstream text;
  text << std::ifstream(folder(i) + "/server-" + std::to_string(nodes_[i].port) + ".log").rdbuf();
  return text.str();
}

std::vector<uint16_t> LivingCluster::ports() const {
  std::vector<uint16_t> ports;
  for (const Node& node : nodes_) ports.push_back(node.port);
  return ports;
}

std::string LivingCluster::Call(const std::vector<std::string>& command) const {
  return ClusterClient(ports()).Call(command);
}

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
