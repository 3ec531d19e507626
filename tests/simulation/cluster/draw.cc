#include "tests/simulation/cluster/draw.h"

#include <algorithm>

#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

bool Wants(const PlanLimits& limits, Random& random, std::string_view name, uint64_t percent) {
  const bool drawn = random.Percent(percent);
  const auto fixed = limits.traits.find(std::string(name));
  return fixed == limits.traits.end() ? drawn : fixed->second;
}

void DrawTraits(const PlanLimits& limits, Random& random, Plan& plan) {
  for (const Trait& trait : kTraits) {
    if (Wants(limits, random, trait.name, trait.percent)) plan.traits.emplace(trait.name);
  }
  const auto exclude = [&](bool condition, std::initializer_list<const char*> traits) {
    for (const char* trait : traits) {
      if (condition) plan.traits.erase(trait);
    }
  };
  if (plan.Has("volleys")) plan.traits.emplace("rolling");
  exclude(plan.Has("single"), {"growth", "dns", "forwarding", "planned", "rolling"});
  exclude(plan.Has("growth"), {"dns"});
  exclude(!plan.Has("forwarding"), {"one-redis"});
  exclude(!limits.faults.Has(Fault::kRolling), {"planned", "rolling"});
  exclude(plan.Has("planned"), {"rolling"});
  exclude(!plan.Has("rolling"), {"volleys"});
  exclude(plan.Has("single") || plan.Has("planned") || plan.Has("rolling") ||
              !limits.faults.Has(Fault::kKill),
          {"healing"});
}

void DrawShape(const PlanLimits& limits, Random& random, Plan& plan) {
  // Prefer small clusters, since most bugs show with three nodes.
  plan.nodes = random.Between(limits.nodes_min, limits.nodes_max);
  while (random.Percent(70)) plan.nodes = random.Between(limits.nodes_min, plan.nodes);
  plan.partitions = static_cast<uint32_t>(random.Between(1, random.Percent(80) ? 4 : 12));
  plan.replicas = plan.nodes >= 5 && random.Percent(30) ? 5 : 3;
  if (random.Percent(plan.Has("cache") ? 70 : 8)) plan.replicas = random.Percent(70) ? 2 : 1;
  // With fewer copies, a restart interrupts the service.
  if (plan.Has("planned")) plan.replicas = std::max(plan.replicas, plan.Has("cache") ? 2U : 3U);
  if (plan.Has("volleys")) plan.replicas = std::max(plan.replicas, 3U);
  if (plan.Has("single")) plan.nodes = plan.partitions = plan.replicas = 1;
  if (plan.Has("healing")) {
    plan.nodes = std::clamp<size_t>(plan.replicas + 1, plan.nodes, limits.nodes_max);
    plan.settings["heal-after"] = std::to_string(random.Between(1, 6));
  }
  plan.settings["threads"] = std::to_string(random.Percent(50) ? 1 : random.Between(2, 3));
  if (plan.Has("password")) plan.settings["requirepass"] = "secret";
  if (random.Percent(30)) plan.settings["read-consistency"] = "readindex";
  if (random.Percent(30))
    plan.settings["spare-replica-interval-ms"] = random.Percent(50) ? "0" : "20";
  if (random.Percent(50)) plan.election_timeout_ms = 10 * random.Between(30, 100);
  plan.hardware.changes_address = plan.Has("dns");
  plan.hardware.sync_max = static_cast<Time>(random.Between(200, 8000));
  plan.network.delay_max = static_cast<Time>(random.Between(150, 3000));
  if (random.Percent(20)) plan.network.buffer_bytes = random.Between(4, 64) << 10;
}

// Swarm testing: a run with few kinds of faults goes deeper into them than one with all.
FaultSet DrawFaults(Random& random, FaultSet allowed) {
  allowed.Remove(Fault::kRolling);
  FaultSet drawn;
  const uint64_t percent = random.Percent(25) ? 100 : random.Between(5, 50);
  while (drawn.empty() && !allowed.empty()) {
    for (size_t kind = 0; kind < kFaultKinds; ++kind) {
      const auto fault = static_cast<Fault>(kind);
      const bool aims_at_steps = fault == Fault::kCrashAtStep || fault == Fault::kLostSteps;
      if (allowed.Has(fault) && random.Percent(aims_at_steps ? 60 : percent)) drawn.Add(fault);
    }
  }
  return drawn;
}

void DrawFaultsAndDurability(const PlanLimits& limits, Random& random, Plan& plan) {
  const bool one_at_a_time = plan.Has("planned") || plan.Has("rolling");
  if (one_at_a_time) {
    plan.faults.Add(Fault::kRolling);
  } else {
    plan.faults = DrawFaults(random, limits.faults);
  }
  if (plan.Has("healing")) plan.faults.Add(Fault::kKill);
  plan.fault_pause_max = static_cast<Time>(random.Between(100, 4000)) * kMillisecond;
  // Without a log, a replica is lost in every restart.
  const bool survives_restarts = plan.Has("planned") || (plan.Has("rolling") && plan.replicas >= 3);
  plan.logged = !plan.Has("cache") && !(survives_restarts && random.Percent(50));
  plan.keeps_data = plan.logged || survives_restarts || plan.faults.empty();
  if (one_at_a_time || plan.Has("growth") || !plan.logged) return;

  // A majority of each partition keeps its disks.
  const size_t few = (std::min<size_t>(plan.replicas, plan.nodes) - 1) / 2;
  const Seat first = random.Below(plan.nodes);
  for (size_t i = random.Below(few + 1); i > 0; --i)
    plan.damaged.push_back((first + i) % plan.nodes + 1);
  // Removing members may shrink the control group to three, where two damaged nodes are a majority.
  if (plan.damaged.size() > 1 && plan.Has("healing")) plan.damaged.resize(1);
  if (plan.damaged.size() > 1) plan.faults.Remove(Fault::kForget);
  // Only the damaged nodes then lose power, so every acknowledged write must survive.
  plan.synced = plan.damaged.empty() || random.Percent(80);
  if (plan.synced) return;
  plan.faults.Remove(Fault::kPowerLossAll);
  if (random.Percent(50)) plan.settings["appendfsync"] = "no";
}

void DrawLimits(Random& random, Plan& plan) {
  Limits& limits = plan.limits;
  limits.segment_bytes = random.Between(2, 16) << 14;
  if (random.Percent(70)) {
    limits.checkpoint_log_bytes = random.Between(1, 30) << 10;
    limits.kept_log_bytes = random.Percent(50) ? 0 : random.Between(1, 20) << 10;
    if (random.Percent(70)) limits.snapshot_chunk_bytes = random.Between(50, 4000);
  }
  if (random.Percent(30)) limits.append_bytes = random.Between(1, 2000);
  if (random.Percent(30)) limits.catch_up_bytes = random.Between(1, 4000);
  if (random.Percent(60)) limits.small_value_bytes = random.Percent(50) ? 0 : 100;
  // Without a log, a restore under load needs the entries that arrive during its snapshot.
  if (random.Percent(30)) {
    plan.settings["wal-memory-size"] =
        std::to_string(plan.logged ? random.Between(1, 100'000) : random.Between(256, 4096) << 10);
  }
  // A follower that stalls for a second then needs a snapshot.
  if (plan.Has("volleys") && !plan.logged) plan.settings["wal-memory-size"] = "256kb";
  if (plan.seed % 5 == 0) limits.uncommitted_bytes = 200 + plan.seed % 4000;
  limits.proves_small_reads = plan.seed % 3 != 0;
  limits.lends_at_random = plan.Has("lending");
  if (plan.Has("lending")) plan.settings["io-threads"] = "3";
  limits.asks_for_small_replies = plan.seed % 7 < 3;
  // It is never reached, but a follower then drops its keys before it loads a snapshot.
  if (plan.seed % 2 == 1) plan.settings["maxmemory-process"] = "85%";
  if (!plan.Has("snapshots")) return;
  limits.checkpoint_log_bytes = random.Between(200, 4000);
  limits.kept_log_bytes = 0;
  if (plan.logged) limits.window_bytes = random.Between(64, 4000);
  if (random.Percent(50)) limits.held_log_bytes = 0;
}

bool MayJoin(const Plan& plan, const Workload& workload) {
  const std::string word = " " + std::string(workload.name) + " ";
  return std::ranges::all_of(kWorkloads, [&](const Workload* other) {
    return other->companions.empty() || !plan.Has(std::string(other->name)) ||
           (" " + std::string(other->companions) + " ").find(word) != std::string::npos;
  });
}

void DrawLoad(const PlanLimits& limits, Random& random, Plan& plan) {
  plan.duration = static_cast<Time>(random.Between(8, 25)) * kSecond;
  if (plan.Has("healing")) plan.duration += 6 * kSecond;
  if (limits.duration != 0) plan.duration = limits.duration;
  plan.think_max = static_cast<Time>(random.Between(20, 300)) * kMillisecond;
  plan.timeout_max = static_cast<Time>(random.Between(300, 6000)) * kMillisecond;
  if (random.Percent(25))
    plan.burst_every =
        static_cast<Time>(random.Between(3, 6) * plan.election_timeout_ms) * kMillisecond / 2;
  for (const Workload* workload : kWorkloads) {
    Random own(random.Next());
    if (!MayJoin(plan, *workload)) continue;
    if (Wants(limits, own, workload->name, workload->percent) && workload->prepare(plan, own))
      plan.traits.emplace(workload->name);
  }
}

}  // namespace

std::optional<Plan> Draw(uint64_t seed, const PlanLimits& limits) {
  Random random(base::MixBits(seed));
  for (int attempt = 0; attempt < 10'000; ++attempt) {
    Plan plan{.seed = seed, .checks_leaders = limits.checks_leaders};
    DrawTraits(limits, random, plan);
    DrawShape(limits, random, plan);
    DrawFaultsAndDurability(limits, random, plan);
    DrawLimits(random, plan);
    DrawLoad(limits, random, plan);
    const auto is_met = [&](const auto& trait) { return plan.Has(trait.first) == trait.second; };
    if (std::ranges::all_of(limits.traits, is_met)) return plan;
  }
  return std::nullopt;
}

std::string TextOf(const Plan& plan) {
  std::string text = "seed " + std::to_string(plan.seed) + ": " + std::to_string(plan.nodes) +
                     " nodes, " + std::to_string(plan.partitions) + " partitions of " +
                     std::to_string(plan.replicas) + ", election timeout " +
                     std::to_string(plan.election_timeout_ms) + " ms, " +
                     std::to_string(plan.duration / kSecond) + " s";
  if (plan.hardware.container_bytes != 0)
    text += ", containers of " + std::to_string(plan.hardware.container_bytes >> 20) + " MiB";
  if (!plan.logged) text += ", no log";
  if (!plan.synced) text += ", late syncs";
  if (!plan.keeps_data) text += ", may lose data";
  for (const auto& [name, value] : plan.settings)
    text.append(", ").append(name).append(" ").append(value);
  text += "; with";
  for (const std::string& trait : plan.traits) text += " " + trait;
  text += "; faults:";
  for (size_t kind = 0; kind < kFaultKinds; ++kind) {
    if (plan.faults.Has(static_cast<Fault>(kind))) text += " " + std::string(kFaultNames[kind]);
  }
  for (const Seat seat : plan.damaged) text += " (disk of node " + std::to_string(seat) + ")";
  return text;
}

}  // namespace sim
