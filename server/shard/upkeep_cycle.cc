#include "server/shard/upkeep_cycle.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/clock.h"
#include "server/api/upkeep.h"
#include "server/call/family.h"
#include "server/platform/logging/logging.h"
#include "server/shard/memory/data_budget.h"

namespace server {
namespace {

bool IsBeingFilled(PartitionHost& host) {
  constexpr raft::Index kEntriesMissingMax = 1000;
  if (!host.partition().started()) return true;
  const raft::Core& core = host.core();
  return host.replica().rebuilding() || !core.configuration().IsVoter(core.id()) ||
         core.known_commit() > core.last().index + kEntriesMissingMax;
}

// Whether a replica's remaining work stems from loading its keys. Other work, such as a new index,
// is the same on all replicas, and no reason to prefer another leader.
bool IsWorkOfLoading(const PartitionHost& host, uint64_t now_ms) {
  constexpr uint64_t kBeginsWithinMs = 10'000;  // The log and the definitions may come later.
  constexpr uint64_t kEndsWithinMs = 300'000;   // Writers may never let the work end.
  return now_ms < std::max(host.indexing.filled_ms, host.load_began_ms) +
                      (host.indexing.pending ? kEndsWithinMs : kBeginsWithinMs);
}

}  // namespace

UpkeepCycle::UpkeepCycle(ShardLoop& loop, HostTable& hosts) : loop_(loop), hosts_(hosts) {
  loop.background().SetStep(BackgroundTask::kIndexing, std::bind_front(&UpkeepCycle::Step, this));
}

void UpkeepCycle::Tick(Services& services) {
  services_ = &services;
  data_bytes_ = SumOverShards(loop_.group(), &ShardMemory::data_bytes);
  data_bytes_max_ = DataBudget(loop_.group(), loop_.settings());
  if (!hosts_.all().empty()) loop_.background().Wake(BackgroundTask::kIndexing);
  // This tick judges the node's fitness before any step runs, so a new follower's work must be
  // known.
  for (const auto& host : hosts_.all()) {
    if (!host->indexing.pending && IsWorkOfLoading(*host, loop_.monotonic_ms()) &&
        host->partition().started() && !host->state().IsLeader())
      Work(*host, loop_.state().counters.definitions.Get());
  }
}

// Visits the replicas round-robin until none has work left, or the time is up.
bool UpkeepCycle::Step(uint64_t deadline_ns) {
  const DefinitionsPtr definitions = loop_.state().counters.definitions.Get();
  const auto& all = hosts_.all();
  for (size_t finished = 0; finished < all.size();) {
    const bool has_more = Work(*all[next_host_++ % all.size()], definitions);
    finished = has_more ? 0 : finished + 1;
    if (has_more && base::ReadMonotonicNs() >= deadline_ns) return true;
  }
  return false;
}

bool UpkeepCycle::Work(PartitionHost& host, const DefinitionsPtr& definitions) {
  if (IsBeingFilled(host)) host.indexing.filled_ms = loop_.monotonic_ms();
  host.indexing.progress = 0;
  if (!HasSlots(host) || !host.partition().started()) return false;
  std::vector<std::string> warnings;
  bool has_more = false;
  for (const Family* family : AllFamilies()) {
    if (family->upkeep == nullptr) continue;
    has_more |= family->upkeep({.services = *services_,
                                .partition = host.partition(),
                                .definitions = definitions,
                                .shared = shared_[family],
                                .data_bytes = data_bytes_,
                                .data_bytes_max = data_bytes_max_,
                                .warnings = warnings,
                                .progress = host.indexing.progress});
  }
  for (const std::string& warning : warnings) logging::Warn("{}", warning);
  host.indexing.pending =
      has_more && !host.state().IsLeader() && IsWorkOfLoading(host, loop_.monotonic_ms());
  // A leadership could arrive before the statistics are published again.
  if (host.indexing.pending) loop_.stats().entries_to_apply.Set(EntriesToApply(host));
  if (auto garbage = host.keyspace().TakeGarbage())
    loop_.shared().lazy_free.Free(std::move(garbage));
  return has_more;
}

}  // namespace server
