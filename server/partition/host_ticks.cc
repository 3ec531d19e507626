#include "server/partition/host_ticks.h"

namespace server {

void HostTicks::Remove(PartitionHost& host) {
  std::erase(hosts_, &host);
  std::erase(restless_, &host);
}

void HostTicks::Watch(PartitionHost& host) {
  if (host.busy_mark) return;
  host.busy_mark = true;
  restless_.push_back(&host);
}

void HostTicks::Tick(uint64_t monotonic_ms, uint64_t heartbeat_interval_ms) {
  const uint64_t beat = monotonic_ms / heartbeat_interval_ms;
  if (beat == last_beat_) {
    // By index: a tick may add to it.
    for (size_t i = 0; i < restless_.size(); ++i) {
      if (restless_[i]->WantsTick(monotonic_ms)) restless_[i]->Tick(monotonic_ms);
    }
    return;
  }
  last_beat_ = beat;
  for (PartitionHost* host : restless_) host->busy_mark = false;
  restless_.clear();
  for (PartitionHost* host : hosts_) {
    if (!host->TickQuietly(monotonic_ms)) host->Tick(monotonic_ms);
    if (!host->quiet()) Watch(*host);
  }
}

}  // namespace server
