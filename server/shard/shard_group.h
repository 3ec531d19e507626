// The shards of a node, their threads, and the state that they share (docs/internals/threads.md).
//
// Shard 0 is the home shard. It runs on the main thread, together with the node. On a single server
// with several threads it takes no TCP clients, and the other shards borrow it for their commands.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "server/client/shard_stats.h"
#include "server/peer/busy_marks.h"
#include "server/peer/peer_pulses.h"
#include "server/replica/bandwidth.h"
#include "server/replica/node_limits.h"
#include "server/shard/client_registry.h"
#include "server/shard/lazy_free.h"
#include "server/shard/node_events.h"

namespace server {

class Standalone;
class StandIn;

// Every member is thread-safe, or is constant once the shards exist.
struct SharedState {
  CommandNames command_names;
  NodeCounters counters;
  ClientRegistry clients;
  Subscribers subscribers;
  SharedScripts scripts;
  PeerPulses pulses;
  BusyMarks busy;
  Bandwidth move_bandwidth;  // rebalance-bandwidth
  NodeLimits limits;
  std::atomic<bool> expires_actively = true;
  Worker checkpoint_worker{"checkpoints", /*background=*/true};
  Worker rdb_worker{"rdb", /*background=*/true};
  LazyFree lazy_free;
};

class ShardGroup {
 public:
  using Task = std::function<void(Shard&)>;
  struct Options {
    std::shared_ptr<const Settings> settings;
    TopologyPtr topology;
    acl::UsersPtr users;
    uint32_t logs = 1;  // Only the first `logs` shards hold partitions.
  };

  ShardGroup();
  ~ShardGroup();

  void Create(const Options& options, const NodeEvents& node);
  // Returns when all shards have stopped. `on_started` runs on the home shard before its loop.
  void Run(const std::function<void()>& on_started);
  // After Run. Returns false if an acknowledged write is not on disk.
  bool Destroy();

  // Any thread may call the rest.
  SharedState& shared() { return shared_; }
  const SharedState& shared() const { return shared_; }
  Standalone* standalone() const { return standalone_.get(); }  // Null without cluster-standalone.
  StandIn* stand_in() const { return stand_in_.get(); }         // Null on a single server.
  bool running() const { return running_.load(); }
  size_t size() const { return shards_.size(); }
  // Other threads may use only its mailbox and its counters.
  Shard& operator[](size_t index) const { return *shards_[index]; }
  auto begin() const { return shards_.begin(); }
  auto end() const { return shards_.end(); }
  uint32_t IndexOf(uint32_t partition) const {
    return partition == kControlGroup ? 0 : partition % logs_;
  }
  uint64_t Sum(Counter ShardStats::*counter) const;
  uint64_t Max(Counter ShardStats::*counter) const;

  bool lends_home() const { return lends_home_; }
  uint32_t first_with_tcp_clients() const { return lends_home_ ? 1 : 0; }
  // Runs `work` in place of the home shard's thread. It wakes that thread if the shard is busy, or
  // if `work` returns true.
  void BorrowHome(base::FunctionRef<bool(Shard& home)> work);

  // True on the thread that runs the shard now. Before and after Run, that is the main thread.
  bool IsCurrent(size_t index) const;
  // Runs `task` on the shard's thread: at once if that is the calling thread.
  void On(size_t index, Task task) const;
  void OnAll(const Task& task) const;
  // Runs `work` on every shard, then `done` on the shard `caller`, with the results in shard order.
  template <typename Part>
  void Gather(size_t caller, const std::function<Part(Shard&)>& work,
              std::function<void(std::vector<Part>)> done) const;

 private:
  SharedState shared_;
  uint32_t logs_ = 1;
  bool lends_home_ = false;
  std::atomic<bool> running_ = false;
  std::unique_ptr<StandIn> stand_in_;
  std::unique_ptr<Standalone> standalone_;
  std::vector<std::unique_ptr<Shard>> shards_;
  std::vector<std::thread::id> threads_;  // By shard, while they run.
  alignas(64) std::atomic<std::thread::id> borrower_;
};

template <typename Part>
void ShardGroup::Gather(size_t caller, const std::function<Part(Shard&)>& work,
                        std::function<void(std::vector<Part>)> done) const {
  struct Gathering {
    std::vector<Part> parts;
    size_t missing;
    std::function<void(std::vector<Part>)> done;
  };
  auto all =
      std::make_shared<Gathering>(Gathering{std::vector<Part>(size()), size(), std::move(done)});
  for (size_t i = 0; i < size(); ++i) {
    On(i, [this, caller, work, all, i](Shard& shard) {
      On(caller, [all, i, part = work(shard)](Shard&) mutable {
        all->parts[i] = std::move(part);
        if (--all->missing == 0) std::exchange(all->done, nullptr)(std::move(all->parts));
      });
    });
  }
}

}  // namespace server
