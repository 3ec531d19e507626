// The shards of a node, their threads, and the state that they share (docs/internals/threads.md).
//
// Shard 0 is the home shard. It runs on the main thread, together with the node.
//
// A single server runs all commands on that shard, and its other threads only send replies.
// Dividing its keys among the threads would cost more than it gains:
//
//   - Most commands would travel to another thread and back. The two wake-ups cost far more than
//     executing a GET or SET.
//   - Every script, and every command on several keys, would need locks on several threads.
//   - A save of one moment, REPLICAOF and the stream for Redis replicas need one order of all
//     writes.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "base/system_random.h"
#include "server/call/client_address.h"
#include "server/call/client_id.h"
#include "server/client/shard_stats.h"
#include "server/cluster/peer/busy_marks.h"
#include "server/cluster/peer/peer_pulses.h"
#include "server/partition/replica/node_limits.h"
#include "server/platform/io/worker.h"
#include "server/shard/clients/message_order.h"
#include "server/shard/memory/memory_board.h"
#include "server/shard/memory/node_memory.h"
#include "server/shard/node_events.h"
#include "storage/keyspace/keyspace.h"

namespace server {

// The clients of all shards: their number, ids and addresses. It is thread-safe, and ordinary
// commands do not use it.
class ClientRegistry {
 public:
  // Applies maxclients. Call Add after it has returned true.
  bool Admit() {
    if (count_.fetch_add(1) < count_max_.load()) return true;
    --count_;
    return false;
  }
  // Returns the new client's id. See client_id.h for `tag`, which may be 0.
  uint64_t Add(const ClientAddress& address, uint64_t tag) {
    const std::lock_guard lock(mutex_);
    while (true) {
      ++added_;
      const uint64_t id =
          tag == 0 ? added_ : tag << kClientCounterBits | static_cast<uint32_t>(offset_ + added_);
      if (addresses_.emplace(id, address).second) return id;
    }
  }
  void Remove(uint64_t client) {
    const std::lock_guard lock(mutex_);
    addresses_.erase(client);
    --count_;
  }
  std::optional<ClientAddress> Find(uint64_t client) const {
    const std::lock_guard lock(mutex_);
    const auto found = addresses_.find(client);
    return found == addresses_.end() ? std::nullopt : std::optional(found->second);
  }

  int64_t count() const { return count_.load(); }
  int64_t count_max() const { return count_max_.load(); }
  void set_count_max(int64_t count) { count_max_ = count; }

 private:
  std::atomic<int64_t> count_ = 0;
  std::atomic<int64_t> count_max_ = 0;
  mutable std::mutex mutex_;
  uint64_t added_ = 0;
  // Clients of other nodes outlive a restart of this one, and may still redirect to its old ids.
  const uint64_t offset_ = base::RandomBits() >> (64 - kClientCounterBits + 1);
  std::unordered_map<uint64_t, ClientAddress> addresses_;
};

// Frees cleared databases and large values on a background thread, so that no event loop pauses.
class LazyFree {
 public:
  // Any thread.
  void Free(std::shared_ptr<storage::Garbage> garbage) {
    ++pending_;
    worker_.Submit([this, garbage = std::move(garbage)]() mutable {
      garbage.reset();
      --pending_;
      ++freed_;
    });
  }

  uint64_t pending() const { return pending_.load(); }
  uint64_t freed() const { return freed_.load(); }
  void ResetStats() { freed_ = 0; }
  Worker& worker() { return worker_; }

 private:
  std::atomic<uint64_t> pending_ = 0;
  std::atomic<uint64_t> freed_ = 0;
  // At a low priority, a busy node would fill its memory again before that is free.
  Worker worker_{"free", /*background=*/false};
};

class Instruments;
class NodeRelay;
class StandIn;

// Every member is thread-safe, has a mutex, or is constant once the shards exist.
struct SharedState {
  Instruments* instruments = nullptr;
  NodeMemory memory;  // The members below may hold reservations.
  CommandNames command_names;
  NodeCounters counters;
  ClientRegistry clients;
  Subscribers subscribers;
  SharedScripts scripts;
  PeerPulses pulses;
  BusyMarks busy;
  Bandwidth move_bandwidth;  // rebalance-bandwidth
  MemoryBoard memory_board;
  NodeLimits limits;
  std::atomic<size_t> http_connections_max = 0;
  std::atomic<bool> expires_actively = true;
  std::atomic<bool> forces_tiering = false;      // DEBUG TIERING
  std::atomic<bool> forces_compression = false;  // DEBUG COMPRESSION
  Worker compressors{"compression", Worker::OnDemand{.threads_max = 2, .background = true}};
  Worker value_readers{"values", Worker::OnDemand{.threads_max = 32}};
  Worker checkpoint_worker{"checkpoints"};  // Writers may wait for it.

  Worker rdb_worker{"rdb", /*background=*/true};
  LazyFree lazy_free;
  std::mutex message_order_mutex;
  MessageOrder message_order;
};

// The shard that runs the partition, and whose log holds it. Data directories depend on this rule.
constexpr uint32_t ShardOf(uint32_t partition, uint32_t logs) {
  return partition == kControlGroup ? 0 : partition % logs;
}

class ShardGroup {
 public:
  using Task = std::function<void(Shard&)>;
  struct Options {
    std::shared_ptr<const Settings> settings;
    TopologyPtr topology;
    acl::UsersPtr users;
    // Only the first `logs` shards hold partitions. They exist even if `threads` is lower.
    uint32_t logs = 1;
  };

  ShardGroup();
  ~ShardGroup();

  void Create(const Options& options, const NodeEvents& node);
  // Returns when all shards have stopped. `on_started` runs on the home shard before its loop.
  void Run(const std::function<void()>& on_started);
  // After Run. Returns false if an acknowledged write is not on disk.
  bool Destroy();

  // Gets the frames of kind kExport. Only the home shard may use it.
  using ExportInbox = std::function<void(raft::NodeId from, std::string_view payload)>;
  ExportInbox& export_inbox() { return export_inbox_; }

  // Any thread may call the rest.
  SharedState& shared() { return shared_; }
  const SharedState& shared() const { return shared_; }
  // These two are null on a single server.
  NodeRelay* relay() const { return relay_.get(); }
  StandIn* stand_in() const { return stand_in_.get(); }
  bool running() const { return running_.load(); }
  size_t size() const { return shards_.size(); }
  // Other threads may use only its mailbox and its counters.
  Shard& operator[](size_t index) const { return *shards_[index]; }
  auto begin() const { return shards_.begin(); }
  auto end() const { return shards_.end(); }
  uint32_t IndexOf(uint32_t partition) const { return ShardOf(partition, logs_); }
  uint64_t Sum(Counter ShardStats::*counter) const;
  uint64_t Max(Counter ShardStats::*counter) const;

  // True on the thread that runs the shard. Before and after Run, that is the main thread.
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
  std::atomic<bool> running_ = false;
  std::unique_ptr<StandIn> stand_in_;
  std::unique_ptr<NodeRelay> relay_;
  ExportInbox export_inbox_;
  std::vector<std::unique_ptr<Shard>> shards_;
  std::vector<std::thread::id> threads_;  // By shard, while they run.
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
