// A local cluster of three nodes with static seeds.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/server_process.h"

namespace integration {

struct SlotRange {
  int64_t first = 0;
  int64_t last = 0;
  std::vector<uint16_t> ports;  // The leader first.
};

// Follows MOVED and retries, like a cluster client. It keeps its connections.
class ClusterClient {
 public:
  explicit ClusterClient(std::vector<uint16_t> ports) : ports_(std::move(ports)) {}

  // The command must be safe to repeat.
  std::string Call(const std::vector<std::string>& command);

 private:
  std::string CallAt(uint16_t port, const std::vector<std::string>& command);

  const std::vector<uint16_t> ports_;
  std::map<uint16_t, Client> clients_;
};

class Cluster {
 public:
  static constexpr uint16_t kNodes = 3;

  // `first_arguments` apply only to the first node. `http` gives every node an HTTP port.
  explicit Cluster(const std::vector<std::string>& more_arguments = {},
                   const std::vector<std::string>& first_arguments = {}, bool http = false);
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  std::string LogOf(uint16_t port) const;
  // Kills all nodes and restarts them with these additional arguments.
  void RestartAll(const std::vector<std::string>& more_arguments);
  ServerProcess& node(uint16_t port) { return *NodeAt(port).process; }
  std::vector<uint16_t> ports() const;
  static uint16_t HttpPortOf(uint16_t port) { return static_cast<uint16_t>(port + kNodes); }

  bool WaitOk() const;

  static std::vector<SlotRange> Slots(uint16_t port);
  static uint16_t LeaderOf(uint16_t slot, uint16_t ask);
  static uint16_t LeaderIn(const std::vector<SlotRange>& ranges, uint16_t slot);

  // Follows MOVED and retries, like a cluster client. The command must be safe to repeat.
  std::string Call(const std::vector<std::string>& command) const;

 protected:
  struct Node {
    uint16_t port = 0;
    std::vector<std::string> arguments;
    std::unique_ptr<TemporaryFolder> folder = std::make_unique<TemporaryFolder>();
    std::unique_ptr<ServerProcess> process = nullptr;
  };

  void Start(Node& member) const;
  const Node& NodeAt(uint16_t port) const;

  std::vector<uint16_t> seeds_;
  std::vector<Node> nodes_;
};

}  // namespace integration
