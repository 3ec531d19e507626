#include "tests/system/integration/cluster.h"

#include <algorithm>
#include <chrono>
#include <fstream>
#include <sstream>
#include <utility>

#include "tests/system/integration/client.h"
#include "tests/system/integration/ports.h"

namespace integration {

Cluster::Cluster(const std::vector<std::string>& more_arguments,
                 const std::vector<std::string>& first_arguments, bool http) {
  const uint16_t first = FreePorts(http ? 2 * kNodes : kNodes);
  for (uint16_t i = 0; i < kNodes; ++i) seeds_.push_back(static_cast<uint16_t>(first + i));
  for (const uint16_t port : seeds_) {
    std::vector<std::string> arguments = more_arguments;
    if (http) arguments.insert(arguments.end(), {"--http-port", std::to_string(HttpPortOf(port))});
    if (port == first)
      arguments.insert(arguments.end(), first_arguments.begin(), first_arguments.end());
    nodes_.push_back({.port = port, .arguments = std::move(arguments)});
    Start(nodes_.back());
  }
}

// Stops all nodes concurrently, so that their shutdowns overlap and none waits for a majority.
Cluster::~Cluster() {
  for (const auto& node : nodes_) node.process->Signal(SIGTERM);
}

void Cluster::RestartAll(const std::vector<std::string>& more_arguments) {
  for (const auto& node : nodes_) node.process->Kill();
  for (Node& member : nodes_) {
    member.arguments.insert(member.arguments.end(), more_arguments.begin(), more_arguments.end());
    Start(member);
  }
}

void Cluster::Start(Node& member) const {
  std::string seeds;
  for (const uint16_t port : seeds_) {
    seeds += (seeds.empty() ? "127.0.0.1:" : ",127.0.0.1:") + std::to_string(port + 10000);
  }
  std::vector<std::string> arguments = {
      "--cluster-enabled", "yes", "--seeds", seeds, "--bootstrap-expect", std::to_string(kNodes)};
  arguments.insert(arguments.end(), member.arguments.begin(), member.arguments.end());
  member.process = std::make_unique<ServerProcess>(ServerProcess::Options{
      .port = member.port, .directory = member.folder->path(), .arguments = std::move(arguments)});
}

const Cluster::Node& Cluster::NodeAt(uint16_t port) const {
  return nodes_.at(
      static_cast<size_t>(std::ranges::find(nodes_, port, &Node::port) - nodes_.begin()));
}

std::vector<uint16_t> Cluster::ports() const {
  std::vector<uint16_t> all;
  for (const Node& member : nodes_) all.push_back(member.port);
  return all;
}

std::string Cluster::LogOf(uint16_t port) const {
  std::stringstream text;
  text << std::ifstream(NodeAt(port).folder->path() + "/server-" + std::to_string(port) + ".log")
              .rdbuf();
  return text.str();
}

// cluster_state is already "ok" when the first partition has a leader.
bool Cluster::WaitOk() const {
  return WaitFor(
      [this] {
        for (const uint16_t port : ports()) {
          const std::string info = Client(port).Call({"CLUSTER", "INFO"});
          if (info.find("cluster_state:ok") == std::string::npos) return false;
          if (info.find("cluster_slots_ok:16384") == std::string::npos) return false;
        }
        return true;
      },
      kPatientLimit, kLongPause);
}

std::vector<SlotRange> Cluster::Slots(uint16_t port) {
  std::vector<SlotRange> ranges;
  const harness::Reply reply = Client(port).CallForReply({"CLUSTER", "SLOTS"});
  for (size_t i = 0; reply != nullptr && i < reply->elements; ++i) {
    const redisReply& range = *reply->element[i];
    SlotRange& added = ranges.emplace_back();
    added.first = range.element[0]->integer;
    added.last = range.element[1]->integer;
    for (size_t n = 2; n < range.elements; ++n) {
      added.ports.push_back(static_cast<uint16_t>(range.element[n]->element[1]->integer));
    }
  }
  std::ranges::sort(ranges, {}, &SlotRange::first);
  return ranges;
}

uint16_t Cluster::LeaderOf(uint16_t slot, uint16_t ask) { return LeaderIn(Slots(ask), slot); }

uint16_t Cluster::LeaderIn(const std::vector<SlotRange>& ranges, uint16_t slot) {
  for (const SlotRange& range : ranges) {
    if (slot >= range.first && slot <= range.last) return range.ports.front();
  }
  return 0;
}

std::string Cluster::Call(const std::vector<std::string>& command) const {
  return ClusterClient(ports()).Call(command);
}

std::string ClusterClient::CallAt(uint16_t port, const std::vector<std::string>& command) {
  Client& client = clients_.try_emplace(port, port).first->second;
  std::string reply = client.Call(command);
  if (!client.connected()) clients_.erase(port);
  return reply;
}

std::string ClusterClient::Call(const std::vector<std::string>& command) {
  std::string reply;
  WaitFor([&] {
    for (const uint16_t port : ports_) {
      reply = CallAt(port, command);
      if (reply.starts_with("-MOVED ")) {
        const size_t colon = reply.rfind(':');
        reply = CallAt(static_cast<uint16_t>(std::stoi(reply.substr(colon + 1))), command);
      }
      const bool refused = reply == "(closed)" || reply.starts_with("-MOVED") ||
                           reply.starts_with("-CLUSTERDOWN") || reply.starts_with("-TRYAGAIN") ||
                           reply.starts_with("-LOADING") || reply.starts_with("-UNCERTAIN");
      if (!refused) return true;
    }
    return false;
  });
  return reply;
}

}  // namespace integration
