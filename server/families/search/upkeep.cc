// The background work: it keeps a replica's indexes current, and drops idle TEMPORARY ones.
#include "server/api/upkeep.h"

#include <utility>

#include "server/families/search/family.h"
#include "server/families/search/replica_indexes.h"
#include "server/families/search/whole_index.h"

namespace server::search {
namespace {

constexpr int64_t kUpkeepWork = 100'000;
constexpr int64_t kIdleCheckMs = 1000;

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
void WatchIdleTime(const Upkeep& upkeep, LiveIndex& index, int64_t now_ms) {
  // A follower sees no queries, so its idle time begins when it becomes the leader.
  const bool decides = upkeep.partition.serving() && upkeep.partition.state().expires_keys();
  if (!decides) index.used_ms = now_ms;
  const int64_t idle_s = index.schema().temporary_s;
  if (idle_s == 0 || upkeep.partition.id() != 0 || !decides) return;
  if ((now_ms - index.used_ms) / 1000 < idle_s || now_ms < index.next_idle_check_ms) return;
  index.next_idle_check_ms = now_ms + kIdleCheckMs;
  Services& services = upkeep.services;
  services.scheduler.After(1, [&services, definition = index.definition(), idle_s] {
    DropIfIdle(services, definition, idle_s * 1000);
  });
}

}  // namespace

bool KeepUp(const Upkeep& upkeep) {
  const int64_t now_ms = upkeep.services.wall_ms();
  ReplicaIndexes* indexes =
      ReplicaIndexes::Follow(upkeep.partition.keyspace(), upkeep.definitions, now_ms);
  if (indexes == nullptr) return false;
  for (const auto& index : indexes->all()) {
    WatchIdleTime(upkeep, *index, now_ms);
    if (!index->is_built()) upkeep.progress += 1 + index->scanned();
  }
  return indexes->Advance(now_ms, kUpkeepWork, upkeep.may_grow);
}

}  // namespace server::search
