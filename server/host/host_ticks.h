// Schedules the ticks of a shard's partitions. The shard calls Tick every few milliseconds, so its
// cost determines idle CPU use. Only busy hosts are checked each time. Quiet hosts are checked
// together once per heartbeat interval, so that their heartbeats share a frame.
#pragma once

#include <cstdint>
#include <vector>

#include "server/host/partition_host.h"

namespace server {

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
