#include "server/shard/expiry_cycle.h"

#include <algorithm>
#include <utility>

namespace server {
namespace {

constexpr uint64_t kExpireBudgetNs = 2'000'000;  // It also bounds what one iteration logs.
constexpr size_t kExpireSampleKeys = 64;
constexpr double kStaleSampleWeight = 0.05;  // As for expired_stale_perc in Redis.

// About how many keys one call of ExpireSome examines.
size_t SampledKeys(const storage::Keyspace& keyspace) {
  size_t keys = 0;
  for (int index = 0; index < keyspace.databases_in_use(); ++index) {
    keys += std::min(keyspace.database(index).expiring_size(), kExpireSampleKeys);
  }
  return keys;
}

}  // namespace

void ExpiryCycle::Tick() {
  const uint64_t cycle = loop_.monotonic_ms() * static_cast<uint64_t>(loop_.settings().hz) / 1000;
  const bool due = std::exchange(last_cycle_, cycle) != cycle || behind_;
  behind_ = false;
  if (due && loop_.shared().expires_actively.load(std::memory_order_relaxed)) RunCycle();
}

// Each cycle starts behind the partition in which the last one ran out of time.
void ExpiryCycle::RunCycle() {
  const uint64_t began_ns = ReadMonotonicNs();
  uint64_t sampled = 0;
  uint64_t expired = 0;
  has_deadlines_ = false;
  const auto& all = hosts_.all();
  for (size_t i = 0; i < all.size() && !behind_; ++i) {
    PartitionHost& host = *all[next_host_++ % all.size()];
    Partition& partition = host.partition();
    if (!partition.started() || !partition.expiry().MayExpire()) continue;
    const uint64_t before = partition.key_counts().expired;
    behind_ = has_deadlines_ = true;
    while (behind_ && ReadMonotonicNs() - began_ns < kExpireBudgetNs) {
      sampled += SampledKeys(partition.keyspace());
      behind_ = partition.expiry().ExpireSome(kExpireSampleKeys);
    }
    expired += partition.key_counts().expired - before;
    hosts_.Activate(host);
  }
  loop_.stats().expiry_ns.Add(ReadMonotonicNs() - began_ns);
  if (behind_) loop_.stats().expiry_cut_short.Add();
  const double share =
      static_cast<double>(expired) / static_cast<double>(std::max({sampled, expired, uint64_t{1}}));
  stale_share_ += kStaleSampleWeight * (share - stale_share_);
}

}  // namespace server
