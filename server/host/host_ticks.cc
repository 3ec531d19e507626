#include "server/host/host_ticks.h"

namespace server {

void HostTicks::Remove(PartitionHost& host) {
  std::erase(hosts_, &host);
  std::erase(busy_, &host);
}

void HostTicks::Watch(PartitionHost& host) {
  if (host.busy_mark) return;
  host.busy_mark = true;
  busy_.push_back(&host);
}

void HostTicks::Tick(uint64_t monotonic_ms, uint64_t heartbeat_interval_ms) {
  const uint64_t beat = monotonic_ms / heartbeat_interval_ms;
  if (beat == last_beat_) {
    // Iterate by index, because a tick may append hosts.
    for (size_t i = 0; i < busy_.size(); ++i) {
      if (busy_[i]->WantsTick(monotonic_ms)) busy_[i]->Tick(monotonic_ms);
    }
    return;
  }
  last_beat_ = beat;
  for (PartitionHost* host : busy_) host->busy_mark = false;
  busy_.clear();
  for (PartitionHost* host : hosts_) {
    if (!host->TickQuietly(monotonic_ms)) host->Tick(monotonic_ms);
    if (!host->quiet()) Watch(*host);
  }
}

}  // namespace server
