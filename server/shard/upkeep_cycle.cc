#include "server/shard/upkeep_cycle.h"

#include <utility>

#include "server/call/family.h"
#include "server/commands/api/upkeep.h"

namespace server {

void UpkeepCycle::Tick(Services& services) {
  services_ = &services;
  if (!running_) RunSlice();
}

// Visits the replicas round-robin until none has work left, or the time is up.
void UpkeepCycle::RunSlice() {
  constexpr uint64_t kSliceNs = 700'000;
  if (running_) loop_.UpdateTime();
  const uint64_t deadline_ns = ReadMonotonicNs() + kSliceNs;
  const DefinitionsPtr definitions = loop_.state().counters.definitions.Get();
  const auto& all = hosts_.all();
  running_ = false;
  for (size_t finished = 0; finished < all.size() && !running_;) {
    const bool has_more = Work(*all[next_host_++ % all.size()], *definitions);
    finished = has_more ? 0 : finished + 1;
    running_ = has_more && ReadMonotonicNs() >= deadline_ns;
  }
  if (running_) next_slice_.After(1);
}

bool UpkeepCycle::Work(PartitionHost& host, const DefinitionSet& definitions) {
  if (!HasSlots(host) || !host.partition().started()) return false;
  const Upkeep upkeep{.services = *services_,
                      .partition = host.partition(),
                      .definitions = definitions,
                      .may_grow = loop_.shared().memory.pressure < MemoryPressure::kCritical};
  bool has_more = false;
  for (const Family* family : AllFamilies()) {
    if (family->upkeep != nullptr && family->upkeep(upkeep)) has_more = true;
  }
  if (auto garbage = host.keyspace().TakeGarbage())
    loop_.shared().lazy_free.Free(std::move(garbage));
  return has_more;
}

}  // namespace server
