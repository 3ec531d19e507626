#include "tests/system/integration/cluster.h"

#include <hiredis/hiredis.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <sstream>
#include <utility>

#include "tests/system/integration/client.h"
#include "tests/system/integration/ports.h"

namespace integration {

Cluster::Cluster(const std::vector<std::string>& more_arguments,
                 const std::vector<std::string>& first_arguments, bool http)
    : base_port_(FreePorts(http ? 2 * kNodes : kNodes)) {
  std::string seeds;
  for (uint16_t i = 0; i < kNodes; ++i) {
    seeds += (i == 0 ? "127.0.0.1:" : ",127.0.0.1:") + std::to_string(base_port_ + i + 10000);
  }
  for (uint16_t i = 0; i < kNodes; ++i) {
    folders_.push_back(std::make_unique<TemporaryFolder>());
    std::vector<std::string>& arguments = arguments_.emplace_back(
        std::vector<std::string>{"--cluster-enabled", "yes", "--discovery", "static", "--seeds",
                                 seeds, "--bootstrap-expect", std::to_string(kNodes)});
    arguments.insert(arguments.end(), more_arguments.begin(), more_arguments.end());
    if (http) {
      const uint16_t http_port = HttpPortOf(static_cast<uint16_t>(base_port_ + i));
      arguments.insert(arguments.end(), {"--http-port", std::to_string(http_port)});
    }
    if (i == 0) arguments.insert(arguments.end(), first_arguments.begin(), first_arguments.end());
  }
  Start();
}

// Stops all nodes concurrently, so that their shutdowns overlap and none waits for a majority.
Cluster::~Cluster() {
  for (const auto& node : nodes_) node->Signal(SIGTERM);
}

void Cluster::RestartAll(const std::vector<std::string>& more_arguments) {
  for (const auto& node : nodes_) node->Kill();
  nodes_.clear();
  for (std::vector<std::string>& arguments : arguments_) {
    arguments.insert(arguments.end(), more_arguments.begin(), more_arguments.end());
  }
  Start();
}

void Cluster::Start() {
  for (uint16_t i = 0; i < kNodes; ++i) {
    nodes_.push_back(std::make_unique<ServerProcess>(
        ServerProcess::Options{.port = static_cast<uint16_t>(base_port_ + i),
                               .directory = folders_[i]->path(),
                               .arguments = arguments_[i]}));
  }
}

std::vector<uint16_t> Cluster::ports() const {
  return {base_port_, static_cast<uint16_t>(base_port_ + 1), static_cast<uint16_t>(base_port_ + 2)};
}

std::string Cluster::LogOf(uint16_t port) const {
  const auto i = static_cast<size_t>(port - base_port_);
  std::stringstream text;
  text << std::ifstream(folders_[i]->path() + "/server-" + std::to_string(port) + ".log").rdbuf();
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
  redisContext* context = redisConnect("127.0.0.1", port);
  if (context == nullptr || context->err != 0) return ranges;
  auto* reply = static_cast<redisReply*>(redisCommand(context, "CLUSTER SLOTS"));
  for (size_t i = 0; reply != nullptr && i < reply->elements; ++i) {
    const redisReply& range = *reply->element[i];
    SlotRange& added = ranges.emplace_back();
    added.first = range.element[0]->integer;
    added.last = range.element[1]->integer;
    for (size_t n = 2; n < range.elements; ++n) {
      added.ports.push_back(static_cast<uint16_t>(range.element[n]->element[1]->integer));
    }
  }
  if (reply != nullptr) freeReplyObject(reply);
  redisFree(context);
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

std::string Cluster::Call(const std::vector<std::string>& command) {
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
