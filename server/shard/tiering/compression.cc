#include "server/shard/tiering/compression.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "server/platform/logging/logging.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/shard.h"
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

}  // namespace

bool Compresses(ShardLoop& loop) {
  return loop.settings().compression || loop.shared().memory.compresses;
}

Compression::Compression(ShardLoop& loop, HostTable& hosts, ShardMemory& gauges)
    : loop_(loop), hosts_(hosts), gauges_(gauges) {
  loop.background().SetStep(BackgroundTask::kCompression, [this](uint64_t deadline_ns) {
    constexpr int kRoundsMax = 256;
    for (int round = 0; StepEach(); ++round) {
      if (round == kRoundsMax || base::ReadMonotonicNs() >= deadline_ns) return true;
    }
    return false;
  });
}

void Compression::StartIfWanted(PartitionHost& host) {
  if (HasSlots(host) && Compresses(loop_)) storage::Compressor::Start(host.keyspace());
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

// The plain charge evicts most of a full cache. A new node may yet learn the shared settings.
void Compression::WatchPeers() {
  constexpr uint64_t kLastingMs = 5000;
  const bool has_plain_peer =
      loop_.settings().compression && std::ranges::any_of(hosts_.all(), [this](const auto& host) {
        return HasSlots(*host) && HasPlainPeer(*host);
      });
  if (!has_plain_peer || agreed_ms_ == 0) agreed_ms_ = loop_.monotonic_ms();
  const bool evicts = loop_.settings().maxmemory_policy != MaxmemoryPolicy::kNoEviction;
  const bool lasts = evicts ? loop_.monotonic_ms() - agreed_ms_ > kLastingMs : has_plain_peer;
  if (lasts && !has_plain_peer_)
    logging::Warn("another node does not compress, so values count with their plain size");
  has_plain_peer_ = lasts;
}

void Compression::SetTerms(PartitionHost& host, int64_t room_bytes) {
  constexpr uint64_t kLeaderIdleMs = 10'000;
  constexpr uint64_t kFollowerIdleMs = 2000;
  storage::Keyspace& keyspace = host.keyspace();
  const int64_t spare_bytes = static_cast<int64_t>(keyspace.tally().queued_bytes) + room_bytes;
  keyspace.set_charges_plain(!loop_.settings().compression || has_plain_peer_);
  storage::Compressor::Start(keyspace).SetTerms(
      {.expands = !Compresses(loop_),
       .is_forced = loop_.shared().forces_compression,
       .spare_bytes = static_cast<size_t>(std::max<int64_t>(spare_bytes, 0)),
       .now_ms = loop_.monotonic_ms(),
       .idle_ms = host.partition().serving() ? kLeaderIdleMs : kFollowerIdleMs});
  storage::Compressor::StopIfExpanded(keyspace);
}

// While half of the node's memory is free, values may stay plain until they are idle.
void Compression::Tick() {
  constexpr uint64_t kPublishEveryMs = 100;
  for (const auto& host : hosts_.all()) {
    if (MustFollowLeader(loop_, *host)) loop_.shared().memory.compresses = true;
  }
  const bool compresses = Compresses(loop_);
  const auto has_compressor = [](const auto& host) {
    return host->keyspace().compressor() != nullptr;
  };
  if (!compresses && !is_used_ && std::ranges::none_of(hosts_.all(), has_compressor)) return;
  uint64_t budget = DataBudget(loop_.group(), loop_.settings());
  if (budget == 0) budget = static_cast<uint64_t>(loop_.settings().available_memory) / 2;
  uint64_t resident = 0;
  for (const auto& host : hosts_.all())
    resident += HasSlots(*host) ? host->keyspace().memory_bytes() : 0;
  resident +=
      Excess(SumOverShards(loop_.group(), &ShardMemory::data_bytes), gauges_.data_bytes.get());
  const int64_t room = static_cast<int64_t>(budget / 2) - static_cast<int64_t>(resident);
  is_used_ = false;
  for (const auto& host : hosts_.all()) {
    if (!HasSlots(*host) || (!compresses && host->keyspace().compressor() == nullptr)) continue;
    // The memory plan adds up the leaders' sizes, so no leader may use its node's whole room.
    const int64_t own_room = static_cast<int64_t>(budget / 2 / loop_.state().partitions()) -
                             static_cast<int64_t>(host->keyspace().tally().queued_bytes);
    const auto sharers = static_cast<int64_t>(loop_.group().size() * hosts_.all().size());
    SetTerms(*host, std::min(own_room, room / sharers));
    is_used_ = true;
  }
  if (!is_used_ || loop_.monotonic_ms() - published_ms_ >= kPublishEveryMs) {
    WatchPeers();
    Publish();
  }
  if (!is_used_) agreed_ms_ = 0;
  if (StepEach()) loop_.background().Wake(BackgroundTask::kCompression);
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
    if (storage::Compressor* compressor = host->keyspace().compressor()) compressor->KeepUp();
  }
}

bool Compression::StepEach() {
  bool has_work = false;
  bool is_training = std::ranges::any_of(hosts_.all(), [](const auto& host) {
    storage::Compressor* const compressor = host->keyspace().compressor();
    return compressor != nullptr && compressor->dictionaries().is_training();
  });
  for (const auto& host : hosts_.all()) {
    storage::Compressor* const compressor = host->keyspace().compressor();
    if (compressor == nullptr) continue;
    has_work = compressor->Step() || has_work;
    storage::Dictionaries& dictionaries = compressor->dictionaries();
    const bool awaits_other = is_training && !dictionaries.is_training();
    if (awaits_other || !dictionaries.Sample()) continue;
    has_work = is_training = true;
    if (auto training = dictionaries.TakeTraining())
      loop_.shared().trainers.Submit([training] { training->Run(); });
  }
  return has_work;
}

}  // namespace server
