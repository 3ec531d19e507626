// What a shard looks after as time passes: a full log, coverage, loading, counters, dead
// keys.
#include <algorithm>
#include <filesystem>
#include <utility>

#include "server/logging/logging.h"
#include "server/node/node.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// Active expiry looks for dead keys `hz` times a second, and while it finds many it goes on in
// every tick, with a fifth of a core (Redis's slow cycle takes up to a quarter). The time also
// bounds what a turn logs.
constexpr uint64_t kExpireBudgetNs = 2000000;
constexpr size_t kExpireSampleKeys = 64;
constexpr double kNewestSample = 0.05;  // Of expired_stale_perc, as in Redis.

// By one call of ExpireSome, about.
size_t KeysToLookAt(const storage::Keyspace& keyspace) {
  size_t keys = 0;
  for (int index = 0; index < keyspace.databases_in_use(); ++index) {
    keys += std::min(keyspace.database(index).expiring_size(), kExpireSampleKeys);
  }
  return keys;
}

}  // namespace

// Writes that could not be kept are refused before they run.
void Shard::RefuseWrites() {
  const bool stops = settings_->stop_writes_on_bgsave_error && !settings_->save.empty();
  for (const auto& host : hosts_) {
    Admission refused = Admission::kYes;
    if (stops && host->checkpoints().failed()) refused = Admission::kCheckpointFailed;
    if (log_is_full_ && host->logged()) refused = Admission::kDiskError;
    host->partition().admission().RefuseWrites(refused);
  }
}

// A fifth of the disk stays for checkpoints, which need space before they free any.
bool Shard::DiskIsShort() const {
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(settings_->dir, error);
  return log_is_full_ || error || space.available < space.capacity / 5;
}

void Shard::OnLogFull(bool full) {
  log_is_full_ = full;
  if (full) {
    logging::Error(
        "log of shard {}: no space for its next segment; writes are refused until there is",
        index_);
  } else {
    logging::Info("log of shard {}: there is space again; writes go on", index_);
  }
  RefuseWrites();
}

void Shard::WatchCoverage() {
  const Topology& topology = *topology_;
  if (!topology.formed || !settings_->cluster_require_full_coverage) {
    cluster_is_down_ = false;
    return;
  }
  leaderless_since_ms_.resize(topology.partitions.size());
  const auto patience_ms = static_cast<uint64_t>(settings_->cluster_election_wait);
  bool down = false;
  for (size_t i = 0; i < topology.partitions.size(); ++i) {
    uint64_t& since = leaderless_since_ms_[i];
    if (topology.partitions[i].leader != raft::kNobody) {
      since = 0;
    } else if (since == 0) {
      since = time_.monotonic_ms;
    }
    down = down || (since != 0 && time_.monotonic_ms - since > patience_ms);
  }
  if (down != cluster_is_down_ && index_ == 0) {
    logging::Warn("the cluster is {}", down ? "down: a partition has no leader" : "up again");
  }
  cluster_is_down_ = down;
}

// What takes long to load says so once a second.
void Shard::ShowLoading() {
  if (!loading() || time_.monotonic_ms - loading_shown_ms_ < 1000) return;
  for (const auto& host : hosts_) {
    if (host->ready_mark || time_.monotonic_ms - host->load_began_ms <= 1000) continue;
    loading_shown_ms_ = time_.monotonic_ms;
    if (host->partition().started()) {
      logging::Info("partition {} replays its log", host->id());
    } else {
      logging::Info("partition {} loads its checkpoint keys={}/{}", host->id(),
                    host->loader().loaded_keys(), host->loader().keys_to_load());
    }
  }
}

// For Fitness. A turn's time is told by how late the tick comes, and one long command says little.
void Shard::MeasureFitness() {
  const uint64_t tick_ms = ticked_at_ms_ == 0 ? 0 : time_.monotonic_ms - ticked_at_ms_;
  ticked_at_ms_ = time_.monotonic_ms;
  constexpr double kNewest = 0.125;
  mean_tick_ms_ += kNewest * (static_cast<double>(tick_ms) - mean_tick_ms_);
  stats_.iteration_ms.Set(static_cast<uint64_t>(mean_tick_ms_));
  stats_.log_is_full.Set(log_is_full_ ? 1 : 0);
  stats_.log_write_ms.Set(log_writer_.write_ms());
  uint64_t to_apply = 0;
  for (const auto& host : hosts_) to_apply = std::max(to_apply, host->entries_to_apply());
  stats_.entries_to_apply.Set(to_apply);
}

void Shard::PublishStats() {
  uint64_t bytes = 0;
  uint64_t changes = 0;
  for (const auto& host : hosts_) {
    bytes += host->partition().keyspace().memory_bytes();
    if (!HasSlots(*host)) continue;
    changes += host->partition().keyspace().changes();
    // Replicas come and go; what they have counted stays.
    const KeyCounts counts = std::exchange(host->partition().key_counts(), {});
    stats_.expired_keys.Add(counts.expired);
    stats_.evicted_keys.Add(counts.evicted);
    stats_.keyspace_hits.Add(counts.hits);
    stats_.keyspace_misses.Add(counts.misses);
  }
  stats_.keyspace_bytes.Set(bytes);
  stats_.keys_changed.Set(changes);
}

void Shard::ResetStats() {
  PublishStats();
  stats_.Reset();
  for (const auto& stat : command_times().all()) {
    const auto sum =
        std::ranges::find(history_.commands_before_reset, stat->command, &CommandStat::command);
    if (sum == history_.commands_before_reset.end()) {
      history_.commands_before_reset.push_back(*stat);
      continue;
    }
    sum->rejected += stat->rejected;
    sum->failed += stat->failed;
    sum->times.Add(stat->times);
  }
  command_times().Reset();
  observations_.errors.clear();
}

// Partitions take turns, beginning where the time ran out last.
void Shard::ExpireKeys() {
  if (!node_.expires_actively()) return;
  const uint64_t began_ns = uv_hrtime();
  const uint64_t deadline_ns = began_ns + kExpireBudgetNs;
  ExpirySample sample;
  expiring_ = false;
  for (size_t i = 0; i < hosts_.size() && !expiring_; ++i) {
    PartitionHost& host = *hosts_[expire_next_ % hosts_.size()];
    ++expire_next_;
    if (!host.partition().started() || !host.partition().expiry().MayExpire()) continue;
    const uint64_t before = host.partition().key_counts().expired;
    bool more = true;
    while (more && uv_hrtime() < deadline_ns) {
      sample.seen += KeysToLookAt(host.partition().keyspace());
      more = host.partition().expiry().ExpireSome(kExpireSampleKeys);
    }
    sample.expired += host.partition().key_counts().expired - before;
    OnActive(host);
    expiring_ = more;
  }
  stats_.expiry_ns.Add(uv_hrtime() - began_ns);
  if (expiring_) stats_.expiry_cut_short.Add();
  history_.stale_share += kNewestSample * (sample.stale_share() - history_.stale_share);
}

}  // namespace server
