#include "server/shard/memory/access_hints.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/field_codec.h"
#include "server/shard/replicas/partition_settings.h"
#include "server/shard/shard.h"
#include "storage/keyspace/hinted_keys.h"

namespace server {
namespace {

bool EvictsByUse(const Settings& settings) {
  using Order = storage::EvictionPolicy::Order;
  const Order order = EvictionOf(settings).order;
  return settings.tiering != TieringMode::kNo || order == Order::kIdle ||
         order == Order::kFrequency || order == Order::kDensity;
}

// A follower's own reads say nothing about which values are hot, so it loads a sample of its
// leader's hints. A key that is read often is hinted often, so a few reads find the hottest values
// over time.
void WarmSome(PartitionHost& host, std::string_view hints) {
  constexpr size_t kKeysBetweenReads = 64;
  size_t count = 0;
  storage::ForEachHinted(hints, host.keyspace(),
                         [&](int database, storage::ItemHead& item, uint8_t) {
                           if (item.is_cold() && count++ % kKeysBetweenReads == 0)
                             host.tier().Anticipate(database, item, storage::Urgency::kScan);
                         });
}

}  // namespace

// The payload of PeerFrame::kAccessHints, little-endian:
//   partition u32 | hints
void AccessHints::Send(Shard& shard) {
  constexpr size_t kBytesPerCall = 32 << 10;  // About 10,000 keys a second.
  const bool collects = shard.state().clustered() && shard.maintenance().memory().limited() &&
                        EvictsByUse(shard.settings());
  if (!std::exchange(collecting_, collects) && !collects) return;
  const auto& hosts = shard.hosts().all();
  const auto leads = [](const auto& host) {
    return HasSlots(*host) && host->partition().serving();
  };
  const auto led = static_cast<size_t>(std::ranges::count_if(hosts, leads));
  credit_bytes_ = std::min(credit_bytes_ + kBytesPerCall, kBurstBytes);
  // What the partitions collect now is paid for in the next call, so they share half the credit.
  const size_t bytes_max = collects ? credit_bytes_ / 2 / std::max<size_t>(led, 1) : 0;
  for (const auto& host : hosts) {
    const bool has_followers = leads(host) && !host->membership().alone();
    const std::string hints = host->keyspace().access().TakeHints(has_followers ? bytes_max : 0);
    if (hints.empty() || !has_followers) continue;
    credit_bytes_ -= std::min(credit_bytes_, hints.size());
    const std::string payload = base::EncodeFields(uint32_t{host->id()}) + hints;
    for (const raft::Progress& follower : host->core().followers()) {
      const ClusterNode* node = shard.state().topology->Find(NodeOf(follower.id));
      if (node != nullptr && node->connected)
        shard.peers().Send(node->id, PeerFrame::kAccessHints, payload);
    }
  }
}

void AccessHints::OnFrame(Shard& shard, std::string_view payload) {
  base::Reader in(payload);
  const auto partition = in.Take<uint32_t>();
  if (!in.ok() || partition >= shard.state().partition_map.groups()) return;
  shard.group().On(shard.group().IndexOf(partition),
                   [partition, hints = std::string(in.TakeBytes(in.rest()))](Shard& owner) {
                     PartitionHost* host = owner.hosts().FindStarted(partition);
                     if (host == nullptr || host->partition().serving()) return;
                     storage::ApplyAccessHints(hints, host->keyspace());
                     if (host->keyspace().has_cold_values()) WarmSome(*host, hints);
                   });
}

}  // namespace server
