// A cluster whose nodes join, leave, move and lose their disks, and a client that keeps writing to
// it and records the acknowledged writes.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "tests/system/integration/cluster.h"
#include "tests/system/integration/server_process.h"

namespace integration {

class LivingCluster : private Cluster {
 public:
  struct Options {
    std::vector<std::string> arguments;  // In addition to the cluster settings.
  };

  // Starts three nodes and waits until they form a cluster. Fails the test otherwise.
  LivingCluster() : LivingCluster(Options()) {}
  explicit LivingCluster(Options options);

  // Nodes are numbered from 0; Add starts one more, and returns its number.
  size_t Add(const std::vector<std::string>& arguments = {});  // Later nodes get them too.
  size_t size() const { return nodes_.size(); }
  ServerProcess& node(size_t i) { return *nodes_[i].process; }
  const std::string& folder(size_t i) const { return nodes_[i].folder->path(); }
  std::string NameOf(size_t i) const;

  void EmptyDisk(size_t i);
  // Starts the node with `failpoints`, which may be empty, in LOOMCACHE_FAILPOINTS.
  void StartWithFailpoints(size_t i, const std::string& failpoints);
  // Gives all nodes new ports and matching seeds. No node may be running.
  void MoveAll();
  // Gives one node new ports without updating the other nodes' seeds.
  void Move(size_t i);

  // Returns a numeric field of the node's CLUSTER INFO, or -1 if the node does not answer.
  int64_t Info(size_t i, const std::string& field) const;
  // Waits until all running nodes have the same registry revision, at least `revision_min`, all
  // groups have their intended members, and no replica awaits restoration.
  bool WaitWhole(int64_t revision_min) const;
  // Counts the partition replicas on node `i`, according to CLUSTER SLOTS of node `asked`.
  size_t ReplicasOn(size_t i, size_t asked) const;
  // The minimum number of replicas per node once placement has settled.
  size_t ShareMin() const;
  std::string LogOf(size_t i) const { return Cluster::LogOf(nodes_[i].port); }

  using Cluster::Call;
  using Cluster::ports;
};

// Writes rising numbers to some keys, one after another, until Stop.
class Writer {
 public:
  explicit Writer(const LivingCluster& cluster);
  ~Writer();
  // Waits for `more` acknowledged writes. The writer makes no pauses meanwhile.
  bool WaitForWrites(uint64_t more);
  void Stop();
  uint64_t acknowledged() const { return acknowledged_.load(); }
  // Keys whose value is older than what was acknowledged, or was never sent. After Stop.
  size_t Missing() const;
  // Whether the replicas on one node have applied all acknowledged writes. After Stop.
  bool HasReached(uint16_t port) const;

 private:
  static constexpr size_t kKeys = 400;
  void Write();

  const LivingCluster& cluster_;
  const std::vector<uint16_t> ports_;  // A copy, because the cluster's ports may change.
  std::atomic<bool> stopping_ = false;
  std::atomic<uint64_t> acknowledged_ = 0;
  std::atomic<uint64_t> awaited_ = 0;
  std::vector<uint64_t> last_acknowledged_;
  std::vector<uint64_t> last_sent_;
  std::thread thread_;
};

}  // namespace integration
