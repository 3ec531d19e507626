#include "server/partition/host/host_table.h"

#include <algorithm>
#include <cassert>

namespace server {

PartitionHost& HostTable::Add(std::unique_ptr<PartitionHost> host) {
  const uint32_t id = host->id();
  assert(Find(id) == nullptr);
  if (by_partition_.size() <= id) by_partition_.resize(id + 1);
  by_partition_[id] = host.get();
  return *hosts_.emplace_back(std::move(host));
}

void HostTable::Remove(PartitionHost& host) {
  std::erase(active_, &host);
  std::erase(gates_opened_, &host);
  by_partition_[host.id()] = nullptr;
  hosts_.erase(std::ranges::find(hosts_, &host, &std::unique_ptr<PartitionHost>::get));
}

void HostTable::OnGatesOpened(PartitionHost& host) {
  if (std::ranges::find(gates_opened_, &host) == gates_opened_.end())
    gates_opened_.push_back(&host);
}

void HostTable::ServeWaiters() {
  // Serving a waiter may add to the list.
  for (size_t i = 0; i < gates_opened_.size(); ++i) gates_opened_[i]->replies().ServeWaiters();
  gates_opened_.clear();
}

bool HostTable::OutOfMemory() {
  return std::ranges::any_of(hosts_, [this](const auto& host) {
    Partition& partition = host->partition();
    // A leader that cannot evict now, because its log is full, decides at EXEC.
    if (!partition.CanPropose() || !partition.eviction().over_memory()) return false;
    Activate(*host);
    return !partition.eviction().EvictSome();
  });
}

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
