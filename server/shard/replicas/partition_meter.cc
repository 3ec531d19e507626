#include "server/shard/replicas/partition_meter.h"

#include <algorithm>
#include <utility>

#include "server/cluster/memory/memory_shares.h"
#include "server/shard/memory/data_budget.h"
#include "server/transaction/coordinator/coordinator.h"

namespace server {
namespace {

constexpr uint64_t kTrafficPeriodMs = 10'000;

}  // namespace

void PartitionMeter::Measure(Coordinator& coordinator) {
  if (!loop_.state().clustered()) return;
  measured_.threads = static_cast<uint32_t>(loop_.group().size());
  measured_.room = Room();
  if (loop_.index() == 0 && loop_.settings().one_redis()) MeasureClients();
  const bool learns = loop_.settings().one_redis() && loop_.settings().keep_together.learns;
  coordinator.set_joined(learns ? &joined_ : nullptr);
  measured_.joined = joined_.Frequent(loop_.state().partition_map.home(), loop_.monotonic_ms());
  measured_.partitions.clear();
  const bool is_tiered = loop_.settings().tiering != TieringMode::kNo;
  for (const auto& host : hosts_.all()) {
    if (!HasSlots(*host)) continue;
    if (!host->partition().serving()) {
      traffic_.erase(host->id());
      continue;
    }
    const Traffic& traffic = TrafficOf(*host);
    measured_.partitions.push_back(
        {.partition = host->id(),
         .epoch = host->state().map().EpochOf(host->id()),
         .idle = host->slots().idle(),
         .vacant = host->slots().vacant(),
         .bytes = host->keyspace().charged_slot_bytes(),
         .load = traffic.load,
         .overloaded = traffic.overload.overloaded(),
         .full_bytes = is_tiered ? host->keyspace().full_slot_bytes() : 0,
         .underused = traffic.overload.underused()});
  }
  census_.Complete(measured_.partitions);
  if (measured_ == reported_) return;
  reported_ = measured_;
  node_.OnMeasured(loop_.index(), reported_);
}

const PartitionMeter::Traffic& PartitionMeter::TrafficOf(PartitionHost& host) {
  const Execution::Counts& ran = host.partition().execution().counts();
  const uint64_t changes = host.keyspace().changes();
  const OverloadWatch::Period totals{.elapsed_ms = loop_.monotonic_ms(),
                                     .busy_ms = loop_.stats().cpu_micros.total() / 1000,
                                     .own_commands = loop_.stats().commands.total(),
                                     .commands = ran.commands,
                                     .nested = ran.nested};
  Traffic& traffic = traffic_.try_emplace(host.id(), Traffic{totals, changes}).first->second;
  const KeyCounts& counts = host.state().key_counts();
  traffic.lookups += counts.hits + counts.misses;
  if (totals.elapsed_ms - traffic.before.elapsed_ms < kTrafficPeriodMs) return traffic;

  const OverloadWatch::Period before = std::exchange(traffic.before, totals);
  const uint64_t keys = std::exchange(traffic.lookups, 0) + changes -
                        std::min(changes, std::exchange(traffic.changes_before, changes));
  const uint64_t threads = loop_.state().topology->nodes.size() * loop_.group().size();
  const OverloadWatch::Period period{
      .elapsed_ms = totals.elapsed_ms - before.elapsed_ms,
      .busy_ms = totals.busy_ms - before.busy_ms,
      .own_commands = totals.own_commands - before.own_commands,
      .commands = totals.commands - before.commands,
      .nested = totals.nested - before.nested,
      .threads = std::min<uint64_t>(loop_.state().partitions(), threads)};
  traffic.load = keys * 1000 / period.elapsed_ms;
  traffic.overload.Add(period);
  return traffic;
}

void PartitionMeter::MeasureClients() {
  if (loop_.monotonic_ms() - clients_.ms < kTrafficPeriodMs) return;
  const ClientTotals now{loop_.monotonic_ms(), loop_.group().Sum(&ShardStats::commands),
                         loop_.group().Sum(&ShardStats::sent_to_master)};
  const ClientTotals before = std::exchange(clients_, now);
  const ShardState& state = loop_.state();
  const auto count =
      state.Leads(kMasterPartition) ? &ClientTotals::commands : &ClientTotals::sent_to_master;
  const bool abstains =
      state.partitions() != 1 || (state.deposed_in != 0 && !state.Leads(kMasterPartition));
  // CONFIG RESETSTAT lowers the counts.
  measured_.client_rate =
      abstains ? 0 : Excess(now.*count, before.*count) * 1000 / (now.ms - before.ms);
}

// A full node has room for a small move: a cache evicts for it, and a store exceeds its budget.
uint64_t PartitionMeter::Room() const {
  const uint64_t budget = DataBudget(loop_.group(), loop_.settings());
  if (budget == 0) return kUnlimitedRoom;
  const uint64_t used = loop_.group().Sum(&ShardStats::keyspace_bytes);
  const bool evicts = loop_.settings().maxmemory_policy != MaxmemoryPolicy::kNoEviction;
  // New partitions compress less well at first.
  const uint64_t margin = SumOverShards(loop_.group(), &ShardMemory::dictionary_margin_bytes);
  const uint64_t overdrawn =
      evicts ? 0 : std::min(Excess(used, budget + margin), OverdraftOf(budget));
  return std::max(budget - std::min(budget, used), OverdraftOf(budget) - overdrawn);
}

}  // namespace server
