#include "server/shard/tiering/compression.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "server/platform/logging/logging.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/shard.h"
#include "server/shard/tiering/tenant_realms.h"
#include "storage/keyspace/tiering/compressor.h"

namespace server {
namespace {

// Whether its size may still grow by what it has yet to load or apply.
bool IsStillLoading(PartitionHost& host) {
  constexpr raft::Index kBehindMax = 256;
  return !host.partition().started() || host.loader().busy() || host.shortage().active() ||
         host.partition().leader() == raft::kNobody ||
         host.state().executed() + kBehindMax < host.core().last().index;
}

// A new node that joins after `compression no` has neither the setting nor its file.
bool MustFollowLeader(ShardLoop& loop, PartitionHost& host) {
  if (!host.shortage().active()) return false;
  const auto leader = loop.shared().memory_board.Peer(NodeOf(host.partition().leader()));
  return leader && leader->compresses;
}

// The first measurement of the process may come after a load has begun.
uint64_t BudgetOf(ShardLoop& loop) {
  const uint64_t budget = DataBudget(loop.group(), loop.settings());
  return budget != 0 ? budget : loop.settings().process_bytes_max() / 4 * 3;
}

// `auto` compresses only while the keys take more.
uint64_t AutoThresholdOf(uint64_t budget) { return budget / 4 * 3; }

uint64_t CountPlacedReplicas(const ShardState& state) {
  uint64_t count = 0;
  for (uint32_t id = 0; state.clustered() && id < state.partitions(); ++id) {
    const PartitionPlacement* placement = state.PlacementOf(id);
    if (placement != nullptr && std::ranges::contains(placement->replicas, state.topology->self))
      ++count;
  }
  return std::max<uint64_t>(count, 1);
}

}  // namespace

CompressionMode CompressionOf(const ShardState& state) {
  const CompressionMode mode = state.settings->compression_in_effect();
  return mode == CompressionMode::kAuto && Speaks040(state) ? CompressionMode::kNo : mode;
}

bool Compresses(ShardLoop& loop) {
  return CompressionOf(loop.state()) != CompressionMode::kNo || loop.shared().memory.compresses;
}

Compression::Compression(ShardLoop& loop, HostTable& hosts, ShardMemory& gauges)
    : loop_(loop), hosts_(hosts), gauges_(gauges) {
  loop.background().SetStep(BackgroundTask::kCompression,
                            [this](uint64_t deadline_ns) { return Step(deadline_ns); });
}

bool Compression::HasPlainPeer(const PartitionHost& host) const {
  constexpr uint64_t kHeldBytesMin = 1 << 20;
  const PartitionPlacement* placement = loop_.state().PlacementOf(host.id());
  return placement != nullptr && std::ranges::any_of(placement->replicas, [&](raft::NodeId node) {
           const auto peer = loop_.shared().memory_board.Peer(node);
           return peer && node != loop_.state().topology->self && peer->budget != 0 &&
                  !peer->compresses &&
                  std::ranges::any_of(peer->replicas, [](const ReplicaMemory& replica) {
                    return replica.bytes > kHeldBytesMin;
                  });
         });
}

// A follower must compress as much as its leader has, because it cannot evict instead.
bool Compression::HasSlowFollower(PartitionHost& host) {
  if (!host.partition().serving()) {
    lags_.erase(host.id());
    return false;
  }
  const raft::Core& core = host.core();
  LagWatch::Sample sample{loop_.monotonic_ms(), core.last().index, core.last().index};
  for (const raft::Progress& follower : core.followers()) {
    if (follower.state == raft::Progress::State::kReplicate && core.IsActive(follower.id))
      sample.slowest = std::min(sample.slowest, follower.match);
  }
  LagWatch& lag = lags_[host.id()];
  lag.Update(sample);
  return lag.has_lag();
}

// The plain charge evicts most of a full cache. A new node may yet learn the shared settings.
void Compression::WatchPeers() {
  constexpr uint64_t kLastingMs = 5000;
  const bool has_plain_peer = CompressionOf(loop_.state()) != CompressionMode::kNo &&
                              std::ranges::any_of(hosts_.all(), [this](const auto& host) {
                                return HasSlots(*host) && HasPlainPeer(*host);
                              });
  if (!has_plain_peer || agreed_ms_ == 0) agreed_ms_ = loop_.monotonic_ms();
  const bool evicts = loop_.settings().maxmemory_policy != MaxmemoryPolicy::kNoEviction;
  const bool lasts = evicts ? loop_.monotonic_ms() - agreed_ms_ > kLastingMs : has_plain_peer;
  if (lasts && !has_plain_peer_)
    logging::Warn("another node does not compress, so values count with their plain size");
  has_plain_peer_ = lasts;
}

std::shared_ptr<const storage::Realms> Compression::CurrentRealms() {
  if (loop_.settings().compression != CompressionMode::kAuto) return nullptr;
  if (users_ != loop_.state().users) {
    users_ = loop_.state().users;
    storage::Realms realms = RealmsOf(*users_);
    if (!realms_ || *realms_ != realms)
      realms_ = std::make_shared<const storage::Realms>(std::move(realms));
  }
  return realms_;
}

Compression::Conditions Compression::Measure() {
  const auto of_others = [this](Counter ShardMemory::*counter) {
    return Excess(SumOverShards(loop_.group(), counter), (gauges_.*counter).get());
  };
  Conditions node{.mode = CompressionOf(loop_.state()),
                  .budget = BudgetOf(loop_),
                  .resident = of_others(&ShardMemory::data_bytes),
                  .charged = of_others(&ShardMemory::charged_bytes),
                  .replicas = CountPlacedReplicas(loop_.state())};
  for (const auto& host : hosts_.all()) {
    if (!HasSlots(*host)) continue;
    node.own_keys += host->keyspace().size();
    node.resident += host->keyspace().memory_bytes();
    node.charged += host->keyspace().charged_bytes();
  }
  const uint64_t margin = SumOverShards(loop_.group(), &ShardMemory::dictionary_margin_bytes);
  node.charged_max = node.budget + std::max(margin, node.budget / 64);
  return node;
}

// `auto` begins above three quarters of the budget, and ends below half. With `yes`, values wait
// in the queue while half is free.
void Compression::SetTerms(PartitionHost& host, const Conditions& node) {
  using Room = storage::Compressor::Room;
  constexpr uint64_t kLeaderIdleMs = 10'000;
  constexpr uint64_t kFollowerIdleMs = 2000;
  storage::Keyspace& keyspace = host.keyspace();
  const bool is_forced = loop_.shared().forces_compression;
  const bool is_auto = node.mode == CompressionMode::kAuto && !is_forced;
  const bool is_wanted = is_auto ? node.budget != 0 : Compresses(loop_);
  if (!is_wanted && keyspace.compressor() == nullptr) return;
  const bool serves = host.partition().serving();
  storage::Compressor::Terms terms{.expands = !Compresses(loop_),
                                   .is_forced = is_forced,
                                   .is_auto = is_auto,
                                   .realms = CurrentRealms(),
                                   .now_ms = loop_.monotonic_ms(),
                                   .idle_ms = serves ? kLeaderIdleMs : kFollowerIdleMs};
  const auto available = static_cast<uint64_t>(loop_.settings().available_memory);
  uint64_t plain_bytes = (node.budget != 0 ? node.budget : available / 2) / 2;
  if (is_auto) {
    plain_bytes = AutoThresholdOf(node.budget);
    terms.room = has_begun_ ? Room::kEnough : Room::kAmple;
    if (has_begun_ && node.resident > plain_bytes) terms.room = Room::kShort;
    terms.is_loading = !serves && !loop_.state().clustered() && keyspace.size() != 0;
    const bool has_slow_follower = HasSlowFollower(host);
    terms.rests = serves && has_begun_ &&
                  (spare_cpu_.is_exhausted() || reads_.is_unread() || has_slow_follower);
  }
  if (is_auto && node.budget != 0) {
    terms.bytes_max = Excess(keyspace.charged_bytes() + node.charged_max, node.charged);
    // Replicas differ in size. If they have needed compression, one may need another's share.
    const bool may_not_fit =
        host.shortage().active() || (node.replicas > 1 && loop_.shared().memory.compresses);
    terms.loaded_plain_bytes = may_not_fit ? 0 : node.budget / 8 * 7 / node.replicas;
  } else if (is_auto) {
    terms.loaded_plain_bytes = SIZE_MAX;
  }
  // The memory plan adds up the leaders' sizes, so no leader may use its node's whole room.
  const auto sharers = static_cast<int64_t>(loop_.group().size() * hosts_.all().size());
  const int64_t room = static_cast<int64_t>(plain_bytes) - static_cast<int64_t>(node.resident);
  const int64_t spare_bytes =
      std::min(static_cast<int64_t>(plain_bytes / loop_.state().partitions()),
               static_cast<int64_t>(keyspace.tally().queued_bytes) + room / std::max(sharers, 1L));
  terms.spare_bytes = static_cast<size_t>(std::max<int64_t>(spare_bytes, 0));
  keyspace.set_charges_plain(node.mode == CompressionMode::kNo || has_plain_peer_);
  storage::Compressor::Start(keyspace).SetTerms(terms);
  storage::Compressor::StopIfExpanded(keyspace);
  is_used_ = true;
}

void Compression::OnOpened(PartitionHost& host) {
  if (HasSlots(host) && Compresses(loop_)) SetTerms(host, Measure());
}

void Compression::SetTerms() {
  const auto has_compressor = [](const auto& host) {
    return host->keyspace().compressor() != nullptr;
  };
  is_used_ = false;
  if (!Compresses(loop_) && std::ranges::none_of(hosts_.all(), has_compressor)) return;
  const Conditions node = Measure();
  has_begun_ = node.mode == CompressionMode::kAuto && node.budget != 0 &&
               node.resident > (has_begun_ ? node.budget / 2 : AutoThresholdOf(node.budget));
  is_overfull_ = node.charged > node.charged_max;
  ChooseShare(/*is_optional=*/node.mode == CompressionMode::kAuto && !is_overfull_);
  const ShardStats& stats = loop_.stats();
  reads_.Update({.keys = node.own_keys,
                 .evictions = stats.evicted_keys.total(),
                 .reads = stats.keyspace_hits.total() + stats.keyspace_misses.total() +
                          gauges_.hits_for_peers.total()});
  if (has_begun_) {
    spare_cpu_.Update({.now_ms = loop_.monotonic_ms(), .used_us = base::ReadProcessCpuMicros()},
                      loop_.settings().cpu_limit);
  }
  for (const auto& host : hosts_.all()) {
    if (!HasSlots(*host)) continue;
    SetTerms(*host, node);
    if (node.mode == CompressionMode::kAuto && host->keyspace().has_compressed_values())
      loop_.shared().memory.compresses = true;
  }
}

// On a busy loop, optional work gets just enough for a cache that is mostly read.
void Compression::ChooseShare(bool is_optional) {
  constexpr uint64_t kOptionalPercentMin = 3;
  constexpr uint64_t kPercentMin = 40;
  spare_time_.Update({.now_ms = loop_.monotonic_ms(), .busy_ms = loop_.events().busy_ms()});
  loop_.background().SetPercent(
      BackgroundTask::kCompression,
      std::max(spare_time_.percent(), is_optional ? kOptionalPercentMin : kPercentMin));
}

void Compression::Tick() {
  constexpr uint64_t kPublishEveryMs = 100;
  for (const auto& host : hosts_.all()) {
    if (MustFollowLeader(loop_, *host)) loop_.shared().memory.compresses = true;
  }
  const bool was_used = is_used_;
  SetTerms();
  if (!is_used_ && !was_used && agreed_ms_ == 0) return;
  if (!is_used_ || loop_.monotonic_ms() - published_ms_ >= kPublishEveryMs) {
    WatchPeers();
    Publish();
  }
  if (!is_used_) agreed_ms_ = 0;
  is_due_ = true;
  if (Step(/*deadline_ns=*/0)) loop_.background().Wake(BackgroundTask::kCompression);
}

void Compression::Publish() {
  published_ms_ = loop_.monotonic_ms();
  Gains gains;
  uint64_t charged_bytes = 0;
  uint64_t margin_bytes = 0;
  uint64_t loading = 0;
  for (const auto& host : hosts_.all()) {
    storage::Compressor* const compressor = host->keyspace().compressor();
    if (compressor == nullptr) continue;
    charged_bytes += host->keyspace().charged_bytes();
    margin_bytes += host->keyspace().tally().dictionary_margin_bytes();
    loading += IsStillLoading(*host) ? 1 : 0;
    compressor->dictionaries().ForEach(
        [&](std::string_view prefix, const storage::Dictionary& each) {
          gains[std::string(prefix)].Add(
              {each.values(), each.plain_bytes(), each.compressed_bytes(), each.memory_bytes()});
        });
  }
  gauges_.charged_bytes.Set(charged_bytes);
  gauges_.dictionary_margin_bytes.Set(margin_bytes);
  gauges_.loading_replicas.Set(loading);
  const std::lock_guard lock(mutex_);
  gains_.swap(gains);
}

Compression::Gains Compression::gains() const {
  const std::lock_guard lock(mutex_);
  return gains_;
}

void Compression::KeepUp() {
  if (!is_used_) return;
  for (const auto& host : hosts_.all()) {
    storage::Compressor* const compressor = host->keyspace().compressor();
    if (compressor == nullptr || compressor->added_bytes() == 0) continue;
    compressor->KeepUp();
    if (!MayFillBatch() || !compressor->has_backlog()) continue;
    is_due_ = true;
    loop_.background().Wake(BackgroundTask::kCompression);
  }
}

// With a deadline of 0, it does one small piece of work. Returns true if more is left.
bool Compression::Step(uint64_t deadline_ns) {
  if (!finished_.empty()) {
    if (deadline_ns == 0) return true;
    const Finished next = std::move(finished_.front());
    finished_.pop_front();
    --batches_;
    PartitionHost* const host = hosts_.Find(next.partition);
    if (host != nullptr && host->keyspace().compressor() != nullptr)
      host->keyspace().compressor()->Install(*next.batch);
    return true;
  }
  constexpr int kSamplesMax = 256;
  bool has_work = false;
  for (int round = 0; round < kSamplesMax && Sample(); ++round) {
    has_work = true;
    if (base::ReadMonotonicNs() >= deadline_ns) break;
  }
  for (size_t left = hosts_.all().size(); is_due_ && left != 0; --left) {
    if (!MayFillBatch()) return has_work;
    if (FillBatch(*hosts_.all()[next_host_++ % hosts_.all().size()], deadline_ns)) return true;
  }
  is_due_ = false;
  return has_work;
}

bool Compression::MayFillBatch() const {
  constexpr size_t kBatchesMax = 4;
  if (batches_ == kBatchesMax) return false;
  return !has_begun_ || is_overfull_ || (spare_cpu_.has_some() && !reads_.is_unread());
}

// Returns true if the replica may have more work.
bool Compression::FillBatch(PartitionHost& host, uint64_t deadline_ns) {
  constexpr int kStepsMax = 1024;
  storage::Compressor* const compressor = host.keyspace().compressor();
  if (compressor == nullptr || (compressor->terms().rests && !is_overfull_)) return false;
  storage::CompressionBatch batch;
  bool has_work = compressor->Step(batch);
  for (int steps = 1; has_work && steps < kStepsMax && !batch.is_full(); ++steps) {
    if (base::ReadMonotonicNs() >= deadline_ns) break;
    has_work = compressor->Step(batch);
  }
  if (batch.empty()) return has_work;
  ++batches_;
  const Finished job{host.id(), std::make_shared<storage::CompressionBatch>(std::move(batch))};
  workers_.Run([batch = job.batch.get()] { batch->Run(); },
               [this, job] {
                 finished_.push_back(job);
                 loop_.background().Wake(BackgroundTask::kCompression);
               });
  return has_work;
}

// Returns false if there is nothing to sample.
bool Compression::Sample() {
  const auto is_training = [](const auto& host) {
    storage::Compressor* const compressor = host->keyspace().compressor();
    return compressor != nullptr && compressor->dictionaries().is_training();
  };
  const bool has_training = std::ranges::any_of(hosts_.all(), is_training);
  for (const auto& host : hosts_.all()) {
    storage::Compressor* const compressor = host->keyspace().compressor();
    if (compressor == nullptr || (has_training && !is_training(host))) continue;
    compressor->Conclude();
    if (!compressor->dictionaries().Sample()) continue;
    if (auto training = compressor->dictionaries().TakeTraining()) {
      workers_.Run([training] { training->Run(); },
                   [this] {
                     is_due_ = true;
                     loop_.background().Wake(BackgroundTask::kCompression);
                   });
    }
    return true;
  }
  return false;
}

}  // namespace server
