// Decides what is wrong with a Status, and what to do about it. docs/operate/monitoring.md lists
// the codes.
#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "server/commands/overview/status.h"
#include "server/commands/overview/wording.h"

namespace server::overview {
namespace {

constexpr uint64_t kHourMs = 3'600'000;
constexpr uint64_t kBackupAgeMsMax = 26 * kHourMs;  // A daily backup may take two hours.
constexpr uint64_t kCertificateLeftMsMin = 7 * 24 * kHourMs;
constexpr uint64_t kLagEntriesMax = 5000;
constexpr uint64_t kStuckAfterMs = 30'000;

// In `text`, % stands for the list of nodes. In `remedy`, it stands for the first node's name.
struct NodeRule {
  std::string_view code;
  Severity severity;
  bool (*applies)(const NodeRow& node, uint64_t now_ms);
  std::string_view text;
  std::string_view text_for_many;  // Empty if `text` fits.
  std::string_view remedy;
};

bool IsNearlyFull(uint64_t used, uint64_t limit) { return limit != 0 && used > limit - limit / 10; }

// Eviction and the allocator follow a limit with some delay, so a small excess is normal.
bool IsFarAbove(uint64_t used, uint64_t limit) { return limit != 0 && used > limit + limit / 10; }

bool HasTask(const NodeRow& node, PendingTask::Kind kind, bool stuck) {
  return node.facts && std::ranges::any_of(node.facts->tasks, [=](const PendingTask& task) {
           return task.kind == kind && (task.idle_ms >= kStuckAfterMs) == stuck;
         });
}

template <PendingTask::Kind TaskKind>
bool IsStuckIn(const NodeRow& node, uint64_t /*now_ms*/) {
  return HasTask(node, TaskKind, /*stuck=*/true);
}

constexpr NodeRule kNodeRules[] = {
    {"replicas-differ", Severity::kCritical,
     [](const NodeRow& n, uint64_t) { return n.facts && n.facts->replicas_differ; },
     "A comparison on % found replicas with different data.", "",
     "Read the log of %, which names the node that differs, save that node's directory for a bug "
     "report, and restart that node with an empty directory."},
    {"unreadable-keys", Severity::kCritical,
     [](const NodeRow& n, uint64_t) { return n.facts && n.facts->unreadable_keys != 0; },
     "Some values on the disk of % cannot be read.", "",
     "Check the disk of %, and start any node that is down, because it may have the values. "
     "UNREADABLE KEYS names the keys, and UNREADABLE DELETE gives them up."},
    {"log-failing", Severity::kCritical,
     [](const NodeRow& n, uint64_t) { return n.facts && n.facts->log_failing; },
     "% cannot write to the write-ahead log.", "", "Free or replace the disk of %."},
    {"save-failing", Severity::kCritical,
     [](const NodeRow& n, uint64_t) { return n.facts && n.facts->save_failing; },
     "The last save or checkpoint failed on %.", "",
     "Read the cause in the log of %, which is usually a full disk. Then run BGSAVE there."},
    {"data-does-not-fit", Severity::kCritical,
     [](const NodeRow& n, uint64_t) { return n.facts && n.facts->data_does_not_fit; },
     "The data of % does not fit into memory.", "",
     "Give % more memory, or delete a large key that its log names."},
    {"node-down", Severity::kWarning,
     [](const NodeRow& n, uint64_t) { return n.health == Health::kDown; }, "% is down.",
     "% are down.", "Start % again, or run loomcache-admin remove % if its disk is gone for good."},
    {"node-silent", Severity::kWarning,
     [](const NodeRow& n, uint64_t) { return n.health == Health::kSilent; },
     "% is connected but does not answer.", "% are connected but do not answer.",
     "Check whether % is frozen, overloaded or busy with a long command, and restart it if it "
     "stays silent."},
    {"node-loading", Severity::kWarning,
     [](const NodeRow& n, uint64_t) {
       return n.health == Health::kLoading && !(n.facts && n.facts->data_does_not_fit);
     },
     "% is loading data and serves no keys yet.", "% are loading data and serve no keys yet.",
     "Wait, and follow the progress in the log of %."},
    {"node-unfit", Severity::kWarning,
     [](const NodeRow& n, uint64_t) {
       return n.reachable() && (n.node.unfit == Unfit::kBusy || n.node.unfit == Unfit::kSlow);
     },
     "% is too slow to lead partitions.", "% are too slow to lead partitions.",
     "Check the processor and the disk of %, or empty the node with loomcache-admin drain %."},
    {"transaction-stuck", Severity::kWarning,
     [](const NodeRow& n, uint64_t) { return n.facts && n.facts->oldest_lock_ms > kStuckAfterMs; },
     "A transaction has locked keys on % for over 30 seconds.", "",
     "Bring back any partition without a leader, or else run loomcache-admin failover %."},
    {"replication-stuck", Severity::kWarning, IsStuckIn<PendingTask::kReplication>,
     "A replica on % has waited for the same log entry for over 30 seconds.", "",
     "Check the disk and the network of %, and restart it unless its log shows that it is "
     "receiving a snapshot."},
    {"checkpoint-stuck", Severity::kWarning, IsStuckIn<PendingTask::kCheckpoint>,
     "A checkpoint on % has not advanced for over 30 seconds.", "",
     "Check the disk of %, and move its leaders away with loomcache-admin failover %."},
    {"indexing-stuck", Severity::kWarning, IsStuckIn<PendingTask::kIndexing>,
     "The build of a search index on % has not advanced for over 30 seconds.", "",
     "An index pauses or stops while memory is short, so raise maxmemory-process on %, or drop the "
     "index."},
    {"control-stuck", Severity::kWarning, IsStuckIn<PendingTask::kControlElection>,
     "The control group, which heals the cluster, has had no leader for over 30 seconds according "
     "to %.",
     "", "Start any missing nodes, and run CLUSTER HEALTH on % to check its links."},
    {"memory-exceeded", Severity::kWarning,
     [](const NodeRow& n, uint64_t) {
       return n.facts && (IsFarAbove(n.facts->data_bytes, n.facts->data_limit_bytes) ||
                          IsFarAbove(n.facts->memory_bytes, n.facts->memory_limit_bytes));
     },
     "Memory is over 10 percent above its limit on %.", "",
     "Read in INFO memory on % what holds the memory, and delete keys, raise the limit or add "
     "nodes."},
    {"memory-full", Severity::kWarning,
     [](const NodeRow& n, uint64_t) {
       return n.facts && !n.facts->evicts &&
              IsNearlyFull(n.facts->data_bytes, n.facts->data_limit_bytes);
     },
     "Memory is over 90 percent full on %, and writes fail at the limit.", "",
     "Raise maxmemory or maxmemory-process, add nodes, or choose a maxmemory-policy that evicts."},
    {"disk-filling", Severity::kWarning,
     [](const NodeRow& n, uint64_t) {
       return n.facts &&
              IsNearlyFull(n.facts->disk_bytes - n.facts->disk_free_bytes, n.facts->disk_bytes);
     },
     "The disk is over 90 percent full on %.", "",
     "Free or enlarge the disk of %, because a node with a full disk refuses writes."},
    {"too-many-clients", Severity::kWarning,
     [](const NodeRow& n, uint64_t) {
       return n.facts && IsNearlyFull(n.facts->clients, n.facts->clients_max);
     },
     "Over 90 percent of maxclients are connected to %.", "",
     "Look for leaked connections with CLIENT LIST, and then set timeout or raise maxclients."},
    {"event-loop-busy", Severity::kWarning,
     [](const NodeRow& n, uint64_t) { return n.facts && n.facts->busy.loop_limits; },
     "An event loop of % has been over 90 percent busy for 30 seconds, so commands wait.", "",
     "Look for slow commands in SLOWLOG on %. If it uses no I/O thread, raise its CPU limit or "
     "io-threads. Otherwise use a cluster with more partitions."},
    {"io-threads-busy", Severity::kWarning,
     [](const NodeRow& n, uint64_t) { return n.facts && n.facts->busy.io_threads_limit; },
     "The I/O threads of % have been over 90 percent busy for 30 seconds, so commands wait.", "",
     "Raise the CPU limit or io-threads of %, or let clients send pipelines."},
    {"certificate-expiring", Severity::kWarning,
     [](const NodeRow& n, uint64_t now_ms) {
       return n.facts && n.facts->certificate_expires_s != 0 &&
              n.facts->certificate_expires_s * 1000 < now_ms + kCertificateLeftMsMin;
     },
     "A TLS certificate of % has less than a week left.", "",
     "Renew the certificate, which the server reads without a restart."},
    {"master-link-down", Severity::kWarning,
     [](const NodeRow& n, uint64_t) { return n.facts && n.facts->master_link_down; },
     "% has no link to the master that replicaof names.", "",
     "Check the master, and read the cause in the log of %."},
    {"master-service-failing", Severity::kWarning,
     [](const NodeRow& n, uint64_t) { return n.facts && n.facts->master_service_failing; },
     "% cannot keep Kubernetes' Service on the master.", "",
     "Read the cause in the log of %, and check the pods' Role and their way to Kubernetes' API."},
    {"node-drained", Severity::kInfo,
     [](const NodeRow& n, uint64_t) { return n.membership == Membership::kDrained; },
     "% is drained and holds no data.", "% are drained and hold no data.",
     "Run loomcache-admin remove % or loomcache-admin undrain %."},
};

std::string Filled(std::string_view pattern, const std::string& value) {
  std::string text;
  for (const char c : pattern) {
    if (c == '%') {
      text += value;
    } else {
      text += c;
    }
  }
  return text;
}

// For partitions without a majority. It follows "start" or "Start".
std::string RemedyForLostMajority(const Status& status) {
  if (!status.heals_with_misses) {
    return "the missing nodes, or run loomcache-admin recover if their disks are gone for good, "
           "which may lose the latest writes.";
  }
  return "the missing nodes or run loomcache-admin recover, but expect either to empty the cache: "
         "it is sure to keep its keys only if the missing nodes still run, and reconnect.";
}

void AddNodeFindings(const Status& status, std::vector<Finding>& findings) {
  for (const NodeRule& rule : kNodeRules) {
    std::vector<size_t> nodes;
    std::vector<std::string> names;
    for (size_t i = 0; i < status.nodes.size(); ++i) {
      if (!rule.applies(status.nodes[i], status.now_ms)) continue;
      nodes.push_back(i);
      names.push_back(status.nodes[i].name);
    }
    if (nodes.empty()) continue;
    const bool many = nodes.size() > 1 && !rule.text_for_many.empty();
    const std::string list = Listed(rule.text.starts_with('%') ? "Node" : "node", names);
    const bool needs_all = !status.has_majority && std::string_view(rule.code) == "node-down";
    findings.push_back(
        {rule.code, rule.severity, Filled(many ? rule.text_for_many : rule.text, list),
         needs_all ? "Start " + RemedyForLostMajority(status) : Filled(rule.remedy, names.front()),
         std::move(nodes)});
  }
}

void AddUnreadyNodes(const Status& status, std::vector<Finding>& findings) {
  for (size_t i = 0; i < status.nodes.size(); ++i) {
    const NodeRow& node = status.nodes[i];
    if (!node.facts || node.facts->why_unready.empty() || node.health == Health::kLoading) continue;
    if (findings.empty() || findings.back().code != "node-unready") {
      findings.push_back(
          {"node-unready", Severity::kWarning,
           "Node " + node.name + " is not ready (" + node.facts->why_unready + ").",
           "Stop no other node until it is ready, and read its log if that takes long."});
    }
    findings.back().nodes.push_back(i);
  }
}

void AddLosses(const Losses& losses, std::vector<Finding>& findings) {
  const auto add = [&findings](const std::vector<uint32_t>& partitions, std::string_view code,
                               Severity severity, std::string_view text, std::string_view remedy) {
    if (partitions.empty()) return;
    findings.push_back({code,
                        severity,
                        Filled(text, Listed("partition", partitions)),
                        std::string(remedy) + ", and then run loomcache-admin acknowledge.",
                        {},
                        partitions});
  };
  add(losses.emptied, "data-lost", Severity::kCritical,
      "All keys of % were lost with their replicas.", "Restore a backup or write the keys again");
  add(losses.recovered, "writes-lost", Severity::kWarning,
      "The latest writes to % may be gone, because most replicas were lost.", "Check your data");
  add(losses.tolerated, "loss-tolerated", Severity::kInfo,
      "Keys of % may have been lost, which the settings allow.", "Expect misses for a while");
}

// Moves wait for each other, so they are stuck only if no node advances any of them. A node that is
// missing, or that runs another version, has a finding of its own.
bool IsRebalancingStuck(const Status& status) {
  const NodeRow& self = status.nodes[status.self];
  return HasTask(self, PendingTask::kRebalancing, /*stuck=*/true) &&
         std::ranges::all_of(status.nodes, [&self](const NodeRow& node) {
           return node.version == self.version &&
                  !HasTask(node, PendingTask::kRebalancing, /*stuck=*/false);
         });
}

std::string RemedyForMissingReplicas(HealingStatus::State state) {
  using State = HealingStatus::State;
  switch (state) {
    case State::kOk:
    case State::kRebuilding:
      return "Wait until the replicas are ready, which loomcache-admin status shows.";
    case State::kWaiting:
      return "Start the missing node, or wait until heal-after has passed.";
    case State::kOff:
      return "Start the missing node, or set heal-after and rebalance-max-moves above 0.";
    case State::kMaintenance:
      return "Start the missing node, or send CLUSTER MAINTENANCE OFF.";
    case State::kTooFewNodes:
      return "Start, undrain or add a node, or keep fewer replicas with "
             "loomcache-admin replicas N.";
    case State::kNoRoom:
      return "Add a node, or give the remaining nodes more memory or disk space.";
    default:
      return "Start the missing nodes, or run loomcache-admin remove NODE for each lost node.";
  }
}

void AddPartitionFindings(const Status& status, std::vector<Finding>& findings) {
  std::vector<uint32_t> leaderless;
  std::vector<uint32_t> lacking;
  std::vector<uint32_t> lagging;
  std::set<size_t> slow_nodes;
  for (uint32_t id = 0; id < status.partitions.size(); ++id) {
    const PartitionRow& row = status.partitions[id];
    if (!row.has_slots) continue;
    if (row.state == PartitionRow::State::kNoLeader) leaderless.push_back(id);
    if (row.state == PartitionRow::State::kUnderReplicated) lacking.push_back(id);
    for (const ReplicaRow& replica : row.replicas) {
      if (replica.state != ReplicaRow::State::kFollower || replica.lag <= kLagEntriesMax) continue;
      if (lagging.empty() || lagging.back() != id) lagging.push_back(id);
      slow_nodes.insert(replica.node);
    }
  }
  if (!leaderless.empty()) {
    findings.push_back(
        {"no-leader",
         Severity::kCritical,
         "No leader serves the keys of " + Listed("partition", leaderless) + ".",
         "Wait a few seconds for an election, then start " + RemedyForLostMajority(status),
         {},
         leaderless});
  }
  if (!lacking.empty()) {
    // A cluster that grows from one node may stay at that size on purpose.
    const Severity severity = status.nodes.size() == 1 ? Severity::kInfo : Severity::kWarning;
    const bool at_risk = status.cluster.healing.at_risk != 0;
    findings.push_back({at_risk ? "partitions-at-risk" : "under-replicated",
                        severity,
                        Counted(lacking.size(), "partition") +
                            (lacking.size() == 1 ? " has" : " have") + " fewer than " +
                            Counted(status.cluster.replication_factor, "replica") +
                            (at_risk ? ", and one more failure could make keys unavailable." : "."),
                        RemedyForMissingReplicas(status.cluster.healing.state),
                        {},
                        lacking});
  }
  if (!lagging.empty()) {
    findings.push_back({"replica-behind",
                        Severity::kWarning,
                        "A follower has fallen far behind in " + Listed("partition", lagging) + ".",
                        "Check the disk, processor and network of " +
                            status.nodes[*slow_nodes.begin()].name + ", or write less.",
                        {slow_nodes.begin(), slow_nodes.end()},
                        lagging});
  }
}

// With three zones, an operator expects to survive the loss of one. Placement gives that up for
// balance if the zones differ in size.
void AddZoneFindings(const Status& status, std::vector<Finding>& findings) {
  std::set<std::string_view> zones;
  for (const NodeRow& row : status.nodes) {
    if (!row.node.zone.empty()) zones.insert(row.node.zone);
  }
  if (zones.size() < 3 || status.cluster.rebalancing()) return;
  std::vector<uint32_t> exposed;
  for (uint32_t id = 0; id < status.partitions.size(); ++id) {
    const std::vector<ReplicaRow>& replicas = status.partitions[id].replicas;
    const auto is_needed = [&](std::string_view zone) {
      const auto count = static_cast<size_t>(
          std::ranges::count(replicas, zone, [&](const ReplicaRow& row) -> std::string_view {
            return status.nodes[row.node].node.zone;
          }));
      return count > 1 && 2 * count >= replicas.size();
    };
    if (status.partitions[id].has_slots && std::ranges::any_of(zones, is_needed))
      exposed.push_back(id);
  }
  if (exposed.empty()) return;
  findings.push_back({"uneven-zones",
                      Severity::kWarning,
                      "The loss of one zone could stop " + Listed("partition", exposed) + ".",
                      "Give each zone the same number of nodes.",
                      {},
                      exposed});
}

// Empty unless it was within the last hour.
std::string WhenFlushed(const Status& status) {
  const uint64_t age_ms = status.now_ms - std::min(status.now_ms, status.flushed_ms);
  if (status.flushed_ms == 0 || age_ms >= kHourMs) return "";
  return age_ms < 60'000 ? "just now" : Counted(age_ms / 60'000, "minute") + " ago";
}

void AddClusterFindings(const Status& status, std::vector<Finding>& findings) {
  const ClusterFacts& cluster = status.cluster;
  std::set<std::string> versions;
  for (const NodeRow& node : status.nodes) {
    if (!node.version.empty()) versions.insert(node.version);
  }
  if (versions.size() > 1) {
    const std::vector<std::string> all(versions.begin(), versions.end());
    findings.push_back({"mixed-versions", Severity::kWarning,
                        "The nodes run " + Listed("version", all) + ".",
                        "Finish the upgrade, one node at a time."});
  }
  if (cluster.peers_unprotected) {
    findings.push_back({"peers-unprotected", Severity::kWarning,
                        "The cluster port accepts nodes that prove neither a password nor a key.",
                        "Start every member, with requirepass or cluster-secret."});
  }
  if (status.nodes.size() == 2) {
    findings.push_back({"two-nodes", Severity::kWarning,
                        "The cluster has two nodes, so the loss of one can cost it its majority.",
                        "Add a third node."});
  }
  if (cluster.backup && status.now_ms > cluster.backup->time_ms + kBackupAgeMsMax) {
    const uint64_t hours = (status.now_ms - cluster.backup->time_ms) / kHourMs;
    findings.push_back({"backup-old", Severity::kInfo,
                        "The last backup is " + Counted(hours, "hour") + " old.",
                        "Run loomcache-admin backup FILE, and check any scheduled backup."});
  }
  for (const ContinuousBackup& each : cluster.continuous_backups) {
    constexpr uint64_t kMinuteMs = 60'000;
    if (status.now_ms <= each.until_ms + 10 * kMinuteMs) continue;
    findings.push_back(
        {"continuous-backup-behind", Severity::kWarning,
         "The continuous backup " + each.name + " lacks the last " +
             Counted((status.now_ms - each.until_ms) / kMinuteMs, "minute") + ".",
         "Read its log. If it has ended for good, send CHANGES FORGET " + each.name + "."});
  }
  if (cluster.rebalancing() && IsRebalancingStuck(status)) {
    const std::string reason = cluster.waiting.empty() ? "" : " (" + cluster.waiting + ")";
    findings.push_back(
        {"rebalancing-stuck",
         Severity::kWarning,
         "Replicas or slots have yet to move, but none has advanced for over 30 seconds" + reason +
             ".",
         "Give the nodes more memory if they are full, or else run loomcache-admin failover on the "
         "leader of a moving partition.",
         {},
         {cluster.moving.begin(), cluster.moving.end()}});
  } else if (cluster.rebalancing()) {
    findings.push_back({"rebalancing", Severity::kInfo, "Replicas or slots have yet to move.",
                        "Follow the progress with loomcache-admin status."});
  }
  if (cluster.healing.state == HealingStatus::State::kMaintenance) {
    findings.push_back({"maintenance", Severity::kInfo,
                        "Missing replicas are not rebuilt during maintenance.",
                        "Send CLUSTER MAINTENANCE OFF when the work is done."});
  }
  if (const std::string when = WhenFlushed(status); !when.empty()) {
    findings.push_back({"flushed", Severity::kInfo, "A client flushed keys " + when + ".",
                        "Run loomcache-admin audit to see who did."});
  }
  if (!cluster.backup && !status.is_cache && !IsStandby(status.standby)) {
    findings.push_back({"no-backup", Severity::kInfo, "No backup has been recorded.",
                        "Run loomcache-admin backup FILE."});
  }
}

void AddStandbyFinding(const Status& status, std::vector<Finding>& findings) {
  constexpr uint64_t kLagMsMax = 10'000;
  const std::string lack = "lacks the last " + Counted(status.standby_lag_ms() / 1000, "second");
  if (status.standby == StandbyState::kHeld) {
    findings.push_back({"standby-held", Severity::kCritical,
                        "Writes are refused, because a switchover or rejoin has not finished.",
                        "Run that command again. If the other cluster takes no writes, "
                        "loomcache-admin promote ends this too."});
  } else if (status.standby == StandbyState::kLoading) {
    findings.push_back({"standby-loading", Severity::kWarning,
                        "This standby serves no keys until it has loaded a full copy.",
                        "Keep loomcache-admin follow running, and read its log."});
  } else if (status.standby == StandbyState::kDamaged) {
    findings.push_back({"standby-damaged", Severity::kWarning,
                        "This standby serves no keys, because some differ from its source's.",
                        "Read the log of loomcache-admin follow, and check the nodes' memory."});
  } else if (status.standby == StandbyState::kGap) {
    findings.push_back({"standby-gap", Severity::kWarning,
                        "This standby does not follow its source" +
                            (status.standby_until_ms == 0 ? "." : ", and " + lack + "."),
                        "Start loomcache-admin follow, or read its log. If that says that the "
                        "source may lack data, "
                        "this may be the only copy."});
  } else if (status.standby == StandbyState::kFollowing && status.standby_lag_ms() > kLagMsMax) {
    findings.push_back({"standby-behind", Severity::kWarning, "This standby " + lack + ".",
                        "Check its source, and read the log of loomcache-admin follow."});
  }
}

}  // namespace

std::vector<Finding> FindingsOf(const Status& status) {
  if (status.awaits_features) {
    return {{"not-formed", Severity::kCritical,
             "This node serves no clients until its cluster has adopted all features of 0.4.0.",
             "Start the missing members, or remove them through a node of 0.4.0."}};
  }
  if (!status.formed) {
    return {{"not-formed", Severity::kCritical, "This node belongs to no cluster yet.",
             "Start the other nodes, and read in this node's log what it waits for."}};
  }
  const auto& members = status.cluster.members;
  if (!members.empty() && !members.contains(status.nodes[status.self].node.id)) {
    return {{"not-member", Severity::kCritical, "This node has been removed from its cluster.",
             "Ask another node, and stop this one or start it with an empty directory."}};
  }
  std::vector<Finding> findings;
  if (!status.has_majority) {
    const auto up = std::ranges::count_if(status.nodes, &NodeRow::reachable);
    findings.push_back({"no-majority", Severity::kCritical,
                        "The cluster has no majority, since only " + std::to_string(up) + " of " +
                            Counted(status.nodes.size(), "node") + " can be reached.",
                        "Start " + RemedyForLostMajority(status)});
  }
  AddNodeFindings(status, findings);
  AddPartitionFindings(status, findings);
  AddZoneFindings(status, findings);
  AddStandbyFinding(status, findings);
  AddClusterFindings(status, findings);
  if (std::optional<Finding> finding = FindDifferentSetting(status))
    findings.push_back(std::move(*finding));
  AddLosses(status.cluster.losses, findings);
  AddUnreadyNodes(status, findings);
  std::ranges::stable_sort(findings, std::ranges::greater(), &Finding::severity);
  return findings;
}

std::string SummaryOf(const Status& status, const std::vector<Finding>& findings) {
  if (findings.empty() || findings.front().severity == Severity::kInfo) {
    const size_t nodes = status.nodes.size();
    const std::string verdict = status.cluster.losses.tolerated.empty()
                                    ? "All is well: "
                                    : "Serving after a loss of keys: ";
    // Beside a loss, a flush would look like its cause.
    const std::string flushed = status.cluster.losses.tolerated.empty() ? WhenFlushed(status) : "";
    return verdict + (status.clustered ? Counted(nodes, "node") : "the server") +
           (nodes == 1 ? " holds " : " hold ") + Counted(status.keys, "key") +
           (IsStandby(status.standby) ? " as a standby" : "") +
           (flushed.empty() ? "." : ", after a flush " + flushed + ".");
  }
  const Finding& worst = findings.front();
  return worst.text.substr(0, worst.text.size() - 1) + ": " +
         base::ToLower(worst.remedy.substr(0, 1)) + worst.remedy.substr(1);
}

}  // namespace server::overview
