// The partitions of one shard, and which of them need a flush or a tick.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "server/partition/host/partition_host.h"
#include "server/partition/replica/replica_id.h"

namespace server {

// False for the control group, whose keys belong to no client.
inline bool HasSlots(const PartitionHost& host) { return host.id() != kControlGroup; }

class HostTable {
 public:
  PartitionHost& Add(std::unique_ptr<PartitionHost> host);
  void Remove(PartitionHost& host);  // Destroys it.

  PartitionHost* Find(uint32_t partition) const {
    return partition < by_partition_.size() ? by_partition_[partition] : nullptr;
  }
  // Also null while the replica loads.
  PartitionHost* FindStarted(uint32_t partition) const {
    PartitionHost* host = Find(partition);
    return host != nullptr && host->partition().started() ? host : nullptr;
  }
  const std::vector<std::unique_ptr<PartitionHost>>& all() const { return hosts_; }

  // Lists the host for the next ForEachActive.
  void Activate(PartitionHost& host) {
    if (!std::exchange(host.active_mark, true)) active_.push_back(&host);
  }
  // `flush` may activate hosts for the next call, but must not remove any.
  template <typename Flush>
  void ForEachActive(const Flush& flush) {
    std::swap(active_, flushing_);
    for (PartitionHost* host : flushing_) {
      host->active_mark = false;
      flush(*host);
    }
    flushing_.clear();
  }

  // Lists the host for the next ServeWaiters.
  void OnGatesOpened(PartitionHost& host);
  void ServeWaiters();

  bool has_active() const { return !active_.empty(); }
  bool has_work() const { return has_active() || !gates_opened_.empty(); }

  // Evicts keys where necessary. True if a partition is over its limit and can evict nothing.
  bool OutOfMemory();

 private:
  std::vector<std::unique_ptr<PartitionHost>> hosts_;
  std::vector<PartitionHost*> by_partition_;
  std::vector<PartitionHost*> active_;
  std::vector<PartitionHost*> flushing_;
  std::vector<PartitionHost*> gates_opened_;
};

// The control group is on the home shard.
inline bool LeadsControlGroup(HostTable& hosts) {
  const PartitionHost* host = hosts.Find(kControlGroup);
  return host != nullptr && host->partition().serving();
}

// The highest index that is both committed and applied, or 0 if the replica is absent or loading.
inline raft::Index ControlIndex(HostTable& hosts) {
  const PartitionHost* host = hosts.Find(kControlGroup);
  if (host == nullptr || !host->partition().started()) return 0;
  return std::min(host->core().commit(), host->state().executed());
}

// Schedules the ticks of a shard's partitions. The shard calls Tick every few milliseconds, so its
// cost determines idle CPU use. Only busy hosts are checked each time. Quiet hosts are checked
// together once per heartbeat interval, so that their heartbeats share a frame.
class HostTicks {
 public:
  void Add(PartitionHost& host) {
    hosts_.push_back(&host);
    Watch(host);
  }
  // Call it before the host is destroyed.
  void Remove(PartitionHost& host);

  // `monotonic_ms` never goes back.
  void Tick(uint64_t monotonic_ms, uint64_t heartbeat_interval_ms);
  // Call it after each Flush, which may have made the host busy.
  void OnFlushed(PartitionHost& host) {
    if (!host.quiet()) Watch(host);
  }

  // Whether Tick has no work before the next heartbeat interval begins.
  bool all_quiet() const { return busy_.empty(); }

 private:
  void Watch(PartitionHost& host);

  std::vector<PartitionHost*> hosts_;
  std::vector<PartitionHost*> busy_;
  uint64_t last_beat_ = UINT64_MAX;
};

}  // namespace server
