#include "server/shard/maintenance.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/system_random.h"
#include "server/platform/logging/logging.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr size_t kExpireSampleKeys = 64;
constexpr double kStaleSampleWeight = 0.05;  // As for expired_stale_perc in Redis.

// About how many keys one call of ExpireSome examines.
size_t SampledKeys(const storage::Keyspace& keyspace) {
  size_t keys = 0;
  for (const int index : keyspace.databases_in_use()) {
    keys += std::min(keyspace.database(index).expiring_size(), kExpireSampleKeys);
  }
  return keys;
}

std::string SlotsOf(const DigestMarker& marker, const std::vector<uint32_t>& ranges) {
  constexpr size_t kRangesShown = 8;
  std::string text;
  for (size_t i = 0; i < ranges.size() && i < kRangesShown; ++i) {
    text += (i == 0 ? "" : ",") + marker.SlotsText(ranges[i]);
  }
  return ranges.size() > kRangesShown ? text + ",..." : text;
}

// Redis's rule leaves a tenth of the keys expired. With values on disk those cost much and are
// cheap to find, so a hundred cycles visit all keys, up to a bound.
size_t SamplesMin(const storage::Keyspace& keyspace, size_t partitions) {
  constexpr size_t kSamplesPerCycleMax = 256;
  if (keyspace.tally().record_bytes == 0) return 1;
  size_t keys = 0;
  for (const int index : keyspace.databases_in_use())
    keys += keyspace.database(index).expiring_size();
  return std::min(keys / 100 / kExpireSampleKeys, kSamplesPerCycleMax / partitions);
}

}  // namespace

ExpiryCycle::ExpiryCycle(ShardLoop& loop, HostTable& hosts) : loop_(loop), hosts_(hosts) {
  loop.background().SetStep(BackgroundTask::kExpiry, std::bind_front(&ExpiryCycle::Step, this));
}

void ExpiryCycle::Tick() {
  const uint64_t cycle = loop_.monotonic_ms() * static_cast<uint64_t>(loop_.settings().hz) / 1000;
  behind_ = !remaining_.empty();
  if (behind_) loop_.stats().expiry_cut_short.Add();
  const bool due = std::exchange(last_cycle_, cycle) != cycle || behind_;
  if (due && loop_.shared().expires_actively.load(std::memory_order_relaxed)) StartCycle();
}

// The partitions that the last cycle has not finished stay at the front.
void ExpiryCycle::StartCycle() {
  const double share = static_cast<double>(expired_) /
                       static_cast<double>(std::max({sampled_, expired_, uint64_t{1}}));
  stale_share_ += kStaleSampleWeight * (share - stale_share_);
  sampled_ = expired_ = 0;
  const std::set<uint32_t> unfinished(remaining_.begin(), remaining_.end());
  for (const auto& host : hosts_.all()) {
    Partition& partition = host->partition();
    if (partition.started() && partition.expiry().MayExpire() && !unfinished.contains(host->id()))
      remaining_.push_back(host->id());
  }
  has_deadlines_ = !remaining_.empty();
  if (has_deadlines_) loop_.background().Wake(BackgroundTask::kExpiry);
}

bool ExpiryCycle::Step(uint64_t deadline_ns) {
  if (!loop_.shared().expires_actively.load(std::memory_order_relaxed)) remaining_.clear();
  for (bool has_time = true; has_time && !remaining_.empty();) {
    PartitionHost* host = hosts_.FindStarted(remaining_.front());
    remaining_.pop_front();
    if (host == nullptr || !host->partition().expiry().MayExpire()) continue;
    Partition& partition = host->partition();
    const uint64_t before = partition.state().key_counts().expired;
    const size_t samples_min = SamplesMin(partition.keyspace(), hosts_.all().size());
    bool has_more = true;
    for (size_t samples = 0; has_time && (has_more || samples < samples_min); ++samples) {
      sampled_ += SampledKeys(partition.keyspace());
      has_more = partition.expiry().ExpireSome(kExpireSampleKeys);
      has_time = base::ReadMonotonicNs() < deadline_ns;
    }
    expired_ += partition.state().key_counts().expired - before;
    hosts_.Activate(*host);
    if (has_more) remaining_.push_back(host->id());
  }
  return !remaining_.empty();
}

Maintenance::Maintenance(ShardLoop& loop, HostTable& hosts, ShardOwner& node)
    : loop_(loop), hosts_(hosts), expiry_(loop, hosts), memory_(loop, hosts, node) {
  BackgroundScheduler& background = loop.background();
  background.SetStep(BackgroundTask::kCheckpoints,
                     [this](uint64_t) { return AdvanceCheckpoints(); });
  background.SetStep(BackgroundTask::kDigests, [this](uint64_t) { return AdvanceDigests(); });
}

void Maintenance::Verify(uint32_t partition, OnVerified done) {
  ShardGroup& group = loop_.group();
  const auto answer = [&group, caller = loop_.index(),
                       done = std::move(done)](const Verification& outcome) {
    group.On(caller, [done, outcome](Shard&) { done(outcome); });
  };
  group.On(group.IndexOf(partition), [partition, answer](Shard& owner) {
    owner.maintenance().VerifyHere(partition, answer);
  });
}

void Maintenance::ForceTiering(bool forces, std::function<void()> done) {
  ShardGroup& group = loop_.group();
  const bool begins = !group.shared().forces_tiering.exchange(forces) && forces;
  auto missing = std::make_shared<size_t>(group.size());
  group.OnAll(
      [&group, begins, caller = loop_.index(), missing, done = std::move(done)](Shard& shard) {
        Maintenance& own = shard.maintenance();
        for (const auto& host : own.hosts_.all()) {
          if (begins)
            host->keyspace().tier().set_adopted(false);  // Small values have no place yet.
        }
        own.tiering_.Tick();
        std::vector<uint32_t> partitions;
        for (const auto& host : own.hosts_.all()) {
          if (HasSlots(*host) && host->partition().started() && Tiering::HasUnplaced(*host))
            partitions.push_back(host->id());
        }
        own.Checkpoint(partitions, [&group, &own, caller, missing, done](const CheckpointErrors&) {
          if (group.shared().forces_tiering) own.tiering_.DropAll();
          group.On(caller, [missing, done](Shard&) {
            if (--*missing == 0) done();
          });
        });
      });
}

void Maintenance::CallForeign(ForeignCall call, std::function<void(ForeignOutcome)> done) {
  std::unique_ptr<TlsSession> tls =
      loop_.settings().tls_cluster ? loop_.tls()->DialPeer() : nullptr;
  MigrationClient& client = *migrations_.emplace_back(std::make_unique<MigrationClient>(
      loop_.events(), loop_.resolver(), std::move(tls), std::move(call)));
  client.Start([this, &client, done = std::move(done)](ForeignOutcome outcome) {
    std::erase_if(migrations_, [&](const auto& each) { return each.get() == &client; });
    done(std::move(outcome));
  });
}

void Maintenance::PublishMemory() {
  uint64_t data_bytes = 0;
  uint64_t log_bytes = 0;
  uint64_t copying = 0;
  uint64_t rebuilding = 0;
  uint64_t replaying = 0;
  uint64_t leader_work_bytes = 0;
  size_t record_bytes = 0;
  for (const auto& host : hosts_.all()) {
    if (!HasSlots(*host)) continue;
    data_bytes += host->keyspace().memory_bytes();
    host->keyspace().ReviewLongRecords();
    record_bytes = std::max(record_bytes, host->keyspace().record_memory().to_read);
    if (host->partition().started()) {
      log_bytes += host->core().log().window_bytes();
      rebuilding += host->state().replica().rebuilding() ? 1 : 0;
      replaying += host->state().replica().applies_from_disk() ? 1 : 0;
    }
    // Checkpoints are suspended while Redis's data is being loaded.
    const bool loads = host->loader().busy() || host->checkpoints().suspended();
    copying += host->checkpoints().running() || loads ? 1 : 0;
    if (const auto leader = loop_.shared().memory_board.Peer(NodeOf(host->partition().leader())))
      leader_work_bytes = std::max(leader_work_bytes, leader->work_bytes);
  }
  gauges_.data_bytes.Set(data_bytes);
  gauges_.log_bytes.Set(log_bytes);
  gauges_.copying.Set(copying);
  gauges_.rebuilding.Set(rebuilding);
  gauges_.replaying.Set(replaying);
  gauges_.leader_work_bytes.Set(leader_work_bytes);
  gauges_.record_bytes.Set(record_bytes);
}

void Maintenance::CheckpointAll(OnCheckpointed done) {
  std::vector<uint32_t> all;
  for (const auto& host : hosts_.all()) all.push_back(host->id());
  Checkpoint(all, std::move(done));
}

void Maintenance::Checkpoint(const std::vector<uint32_t>& partitions, OnCheckpointed done) {
  round_.queued_partitions.insert(partitions.begin(), partitions.end());
  round_.queued.push_back(std::move(done));
  if (round_.waiters.empty()) StartCheckpointRound();
}

void Maintenance::StartCheckpointRound() {
  round_.waiters.swap(round_.queued);
  round_.remaining.assign(round_.queued_partitions.begin(), round_.queued_partitions.end());
  round_.queued_partitions.clear();
  StartNextCheckpoint();
}

void Maintenance::StartNextCheckpoint() {
  for (; !round_.remaining.empty(); round_.remaining.pop_front()) {
    PartitionHost* host = hosts_.Find(round_.remaining.front());
    if (host == nullptr) continue;
    if (host->shortage().active()) round_.errors.aborted = host->shortage().cause();
    // The end of an earlier checkpoint must not pass for that of the new one.
    round_.repeat_first = host->checkpoints().running() || host->checkpoints().has_result();
    if (round_.repeat_first || host->checkpoints().Start()) return hosts_.Activate(*host);
  }
  const CheckpointErrors errors = std::exchange(round_.errors, {});
  for (const auto& done : std::exchange(round_.waiters, {})) done(errors);
  if (round_.waiters.empty() && !round_.queued.empty()) StartCheckpointRound();
}

bool Maintenance::AdvanceCheckpoints() {
  // A slice takes a small part of a millisecond, and the slices add up to about 100 MB a second.
  constexpr size_t kSliceBytes = 128 << 10;
  size_t running = 0;
  for (const auto& host : hosts_.all()) {
    if (tiering_.is_used()) host->checkpoints().TakeResult();  // Memory waits for the next one.
    running += host->checkpoints().running() ? 1 : 0;
  }
  if (running == 0) return false;
  // The copies of values that have changed meanwhile are freed only as the checkpoint proceeds.
  const bool hurries =
      loop_.shared().memory.pressure >= MemoryPressure::kHigh || tiering_.is_tight();
  const size_t bytes = (hurries ? 4 : 1) * kSliceBytes / running;
  for (const auto& host : hosts_.all()) {
    if (host->checkpoints().running()) host->checkpoints().Advance(bytes);
  }
  return true;
}

void Maintenance::OnCheckpointEnded(PartitionHost& host, const CheckpointSaver::Result& result) {
  switch (result.outcome) {
    case CheckpointSaver::Outcome::kDone:
      loop_.stats().checkpoints.Add();
      logging::Info("partition {} checkpoint done log={}/{} keys={} bytes={} ms={}", host.id(),
                    result.last.term, result.last.index, result.keys, result.bytes,
                    result.duration_ms);
      break;
    case CheckpointSaver::Outcome::kFailed:
      loop_.stats().checkpoint_failures.Add();
      logging::Error("partition {} checkpoint failed: {}", host.id(), result.error);
      break;
    case CheckpointSaver::Outcome::kAborted:
      logging::Info("partition {} checkpoint aborted: {}", host.id(), result.error);
      break;
  }
  if (round_.remaining.empty() || round_.remaining.front() != host.id()) return;
  if (!round_.repeat_first) {
    const bool aborted = result.outcome == CheckpointSaver::Outcome::kAborted;
    std::string& first = aborted ? round_.errors.aborted : round_.errors.failed;
    if (first.empty()) first = result.error;
    round_.remaining.pop_front();
  }
  StartNextCheckpoint();
}

void Maintenance::OnClosed(uint32_t partition) {
  if (!round_.remaining.empty() && round_.remaining.front() == partition) StartNextCheckpoint();
}

void Maintenance::VerifyHere(uint32_t partition, const OnVerified& done) {
  constexpr int kTries = 3;  // FLUSHALL aborts a pass, and leaves little for the next one to read.
  if (PartitionHost* host = hosts_.Find(partition)) return StartPass(*host, kTries, done);
  Verification none;
  none.error = "this node has no replica of the partition";
  done(none);
}

void Maintenance::StartPass(PartitionHost& host, int tries, const OnVerified& done) {
  DigestMarker marker = {.id = base::RandomBits(), .asker = ReplicaIdOf(host)};
  const discovery::SlotSet& slots = loop_.state().partition_map.SlotsOf(host.id());
  marker.first_slot = slots.empty() ? uint16_t{0} : slots.ranges().front().first;
  marker.last_slot = slots.empty() ? uint16_t{discovery::kSlots - 1} : slots.ranges().back().last;
  marker.ranges = std::min(kDigestRangesMax, uint32_t{marker.last_slot} - marker.first_slot + 1);
  hosts_.Activate(host);
  host.verifier().Start(marker, [this, &host, tries, done](const Verification& outcome) {
    if (outcome.lost && tries > 1) return StartPass(host, tries - 1, done);
    RecordPass(host, outcome);
    done(outcome);
  });
}

bool Maintenance::AdvanceDigests() {
  constexpr size_t kSliceCost = 16 << 10;  // About 250 small keys, a few percent of a millisecond.
  size_t running = 0;
  for (const auto& host : hosts_.all()) running += host->verifier().digesting() ? 1 : 0;
  if (running == 0) return false;
  for (const auto& host : hosts_.all()) {
    if (host->verifier().digesting()) host->verifier().Advance(kSliceCost / running);
  }
  return true;
}

void Maintenance::RecordPass(PartitionHost& host, const Verification& outcome) {
  if (!outcome.error.empty())
    return logging::Info("partition {} was not verified: {}", host.id(), outcome.error);
  ShardStats& stats = loop_.stats();
  stats.verify_passes.Add();
  stats.verify_ranges.Add(outcome.ranges_checked());
  stats.verify_mismatches.Add(outcome.mismatches());
  const Topology& topology = *loop_.state().topology;
  for (const Verification::Replica& replica : outcome.replicas) {
    const std::string name = NameOf(topology, NodeOf(replica.node));
    if (replica.state == Verification::Replica::State::kSilent) {
      stats.verify_silent.Add();
      logging::Warn("partition {} verified without replica={}: it gave no answer log={}/{}",
                    host.id(), name, outcome.at.term, outcome.at.index);
    } else if (replica.state == Verification::Replica::State::kDiffers) {
      logging::Error("partition {} replica={} differs from leader={} log={}/{} ranges={} slots={}",
                     host.id(), name, NameOf(topology, topology.self), outcome.at.term,
                     outcome.at.index, replica.differing.size(),
                     SlotsOf(outcome.marker, replica.differing));
    }
  }
  logging::Info("partition {} verified log={}/{} keys={} ranges={} mismatches={} ms={}", host.id(),
                outcome.at.term, outcome.at.index, outcome.keys, outcome.ranges_checked(),
                outcome.mismatches(), outcome.duration_ms);
}

void Maintenance::VerifyIfDue() {
  const auto interval_ms = static_cast<uint64_t>(loop_.settings().verify_interval) * 1000;
  if (interval_ms == 0 || loop_.state().loading()) return;
  const uint64_t now_ms = loop_.monotonic_ms();
  const size_t count = hosts_.all().size();
  PartitionHost* due = nullptr;
  for (size_t i = 0; i < count; ++i) {
    PartitionHost& host = *hosts_.all()[i];
    if (host.verifier().running()) return;
    if (!HasSlots(host) || !host.partition().serving() || host.membership().alone()) continue;
    // Soon after a boot this wraps around, and so does the difference below.
    if (!host.verified_ms) host.verified_ms = now_ms - interval_ms + interval_ms * i / count;
    if (now_ms - *host.verified_ms >= interval_ms && due == nullptr) due = &host;
  }
  if (due == nullptr) return;
  due->verified_ms = now_ms;
  VerifyHere(due->id(), [](const Verification&) {});
}

}  // namespace server
