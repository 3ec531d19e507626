// The background work: it keeps a replica's indexes current, stops and resumes them with the
// node's other replicas, and drops idle TEMPORARY ones.
#include "server/api/upkeep.h"

#include <algorithm>
#include <utility>

#include "server/families/search/aggregation/budget.h"
#include "server/families/search/family.h"
#include "server/families/search/replica_indexes.h"
#include "server/families/search/whole_index.h"
#include "server/partition/execution/partition.h"
#include "server/platform/config/settings.h"

namespace server::search {
namespace {

constexpr int64_t kUpkeepWork = 100'000;
constexpr int64_t kIdleCheckMs = 1000;
constexpr uint64_t kReviewMs = 200;
constexpr uint64_t kDisplacedShare = 4;  // Indexing may take a quarter of a full cache.

// As in Redis, an index that expires takes its keys with it.
void DropIfIdle(Services& services, const IndexDefinition& index, int64_t idle_ms_max) {
  const auto drop = [&services, index, idle_ms_max](const IndexStatus& status, uint64_t) {
    if (status.idle_ms >= idle_ms_max)
      DropWithKeys(services, index, {}, {.forwards = true}, [](const std::string&) {});
    return std::string();
  };
  Gathering gathering = DescriptionOf(index, drop);
  gathering.answer = [](const std::string&) {};  // After a failure, the next check tries again.
  Gather(services, std::move(gathering));
}

// The leader of partition 0 asks all partitions once its own replica has been idle long enough.
void WatchIdleTime(const Upkeep& upkeep, LiveIndex& index, int64_t followed_ms, int64_t now_ms) {
  const int64_t idle_s = index.schema().temporary_s;
  const int64_t idle_ms = now_ms - std::max(index.used_ms, followed_ms);
  if (idle_ms / 1000 < idle_s || now_ms < index.next_idle_check_ms) return;
  index.next_idle_check_ms = now_ms + kIdleCheckMs;
  Services& services = upkeep.services;
  services.scheduler.After(1, [&services, definition = index.definition(), idle_s] {
    DropIfIdle(services, definition, idle_s * 1000);
  });
}

bool Evicts(const Upkeep& upkeep) {
  return upkeep.data_bytes_max != 0 &&
         upkeep.services.state.settings->maxmemory_policy != MaxmemoryPolicy::kNoEviction;
}

uint64_t FreeDataBytes(const Upkeep& upkeep) {
  if (upkeep.data_bytes_max == 0) return UINT64_MAX;
  return upkeep.data_bytes_max - std::min(upkeep.data_bytes, upkeep.data_bytes_max);
}

bool ClearlyFits(const Upkeep& upkeep, uint64_t estimate_bytes) {
  constexpr uint64_t kMarginBytes = 1 << 20;
  const uint64_t bytes = estimate_bytes + estimate_bytes / 2;
  const uint64_t from_free = std::min(bytes, FreeDataBytes(upkeep));
  if (bytes - from_free > (Evicts(upkeep) ? upkeep.data_bytes_max / kDisplacedShare : 0))
    return false;
  return base::MayAllocate(upkeep.services.state.memory, base::MemoryUse::kData,
                           from_free + kMarginBytes);
}

void FollowStops(const Upkeep& upkeep, LiveIndex& index, int64_t now_ms) {
  const ShardState& state = upkeep.services.state;
  StoppedIndexes& stopped = state.counters.stopped_indexes;
  const StoppedIndexes::Id id{index.definition().name, index.definition().revision};
  const auto warn = [&](const char* event) {
    upkeep.warnings.push_back("index " + aggregation::Quoted(id.first) + event);
  };
  if (index.is_stopped() && !index.is_stopped_on_node && stopped.Stop(id, state.time.monotonic_ms))
    warn(" has stopped, because it does not fit into memory: drop it, delete keys or add memory");
  index.is_stopped_on_node = stopped.Has(id);
  if (!index.is_stopped_on_node) {
    if (index.is_stopped()) index.Resume(now_ms);
    return;
  }
  index.Stop();
  const std::optional<uint64_t> bytes =
      stopped.Need(id, upkeep.partition.id(), index.EstimateNeed(), state.time.monotonic_ms);
  if (bytes && ClearlyFits(upkeep, *bytes) && stopped.Resume(id))
    warn(" is being built again, because there is enough memory now");
}

void ReviewIfDue(const Upkeep& upkeep, ReplicaIndexes& indexes, int64_t now_ms) {
  const ShardState& state = upkeep.services.state;
  const uint64_t version = state.counters.stopped_indexes.version();
  const bool has_changed =
      std::exchange(indexes.reviewed_version, version) != version || indexes.review_ms == 0;
  if (!has_changed && state.time.monotonic_ms < indexes.review_ms) return;
  indexes.review_ms = UINT64_MAX;
  indexes.ForEach([&](LiveIndex& index) {
    if (index.is_stopped() || (has_changed && version != 0)) FollowStops(upkeep, index, now_ms);
    const bool expires = index.schema().temporary_s != 0 && upkeep.partition.id() == 0;
    if (expires && !index.is_stopped()) WatchIdleTime(upkeep, index, indexes.followed_ms, now_ms);
    if (expires || index.is_stopped()) indexes.review_ms = state.time.monotonic_ms + kReviewMs;
  });
}

}  // namespace

bool KeepUp(const Upkeep& upkeep) {
  auto catalog = std::static_pointer_cast<const ParsedCatalog>(upkeep.shared);
  if (!catalog || catalog->definitions() != upkeep.definitions)
    upkeep.shared = catalog = std::make_shared<ParsedCatalog>(upkeep.definitions, catalog.get());
  const int64_t now_ms = upkeep.services.wall_ms();
  ReplicaIndexes* indexes = ReplicaIndexes::Follow(upkeep.partition.keyspace(), catalog, now_ms);
  if (indexes == nullptr) return false;

  const ShardState& state = upkeep.services.state;
  const bool is_full_cache = Evicts(upkeep) && FreeDataBytes(upkeep) < upkeep.data_bytes_max / 32;
  IndexMemory& memory = indexes->memory;
  memory.budget = state.memory;
  memory.displaced_bytes = is_full_cache ? state.counters.stopped_indexes.displaced_bytes : nullptr;
  memory.displaced_bytes_max = static_cast<int64_t>(upkeep.data_bytes_max / kDisplacedShare);
  if (!upkeep.partition.serving() || !upkeep.partition.state().expires_keys())
    indexes->followed_ms = now_ms;

  ReviewIfDue(upkeep, *indexes, now_ms);
  upkeep.progress += indexes->build_progress();
  const bool has_more = indexes->Advance(now_ms, kUpkeepWork);
  ReviewIfDue(upkeep, *indexes, now_ms);  // The other replicas must not use what a stop has freed.
  return has_more;
}

}  // namespace server::search
