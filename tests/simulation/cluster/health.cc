// The workload `health`, which lies here because it looks inside the nodes. No node may say that
// all is well during a trouble that docs/operate/monitoring.md promises to report. After the
// faults, every member must say so, and be ready.
#include <algorithm>

#include "server/partition/host/host_table.h"
#include "server/shard/shard.h"
#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/workloads/operator_tools.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

class HealthCheck {
 public:
  explicit HealthCheck(Stage& stage) : cluster_(static_cast<SimCluster&>(stage)) {}

  void Run() {
    bool ended = false;
    const auto sample = [&] {
      while (!ended) {
        Sample();
        cluster_.Sleep(100 * kMillisecond);
      }
    };
    const auto ask = [&] {
      for (; !cluster_.calm(); cluster_.Think(2 * kSecond)) Ask(cluster_.node(cluster_.AnySeat()));
      for (const auto& node : cluster_.nodes()) AwaitHealth(*node);
      ended = true;
    };
    cluster_.Together({sample, ask});
  }

 private:
  // These allow for the nodes' own sampling, and for slow clocks.
  static constexpr Time kAtOnce = 3 * kSecond;
  static constexpr Time kStuckAfter = 35 * kSecond;

  // The text of a trouble names its progress, so any progress makes it a new trouble.
  void Add(const std::string& trouble, Time reported_after) {
    const auto known = earlier_.find(trouble);
    due_[trouble] = known != earlier_.end() ? known->second : cluster_.now() + reported_after;
  }

  void Sample() {
    earlier_ = std::exchange(due_, {});
    const server::Registry* registry = cluster_.NewestRegistry();
    if (registry == nullptr) return;
    uint64_t moved_bytes = 0;
    for (const auto& node : cluster_.nodes()) {
      for (server::Shard* shard : node->shards()) moved_bytes += shard->stats().move_bytes.total();
      if (!node->running() && IsMemberForAll(*node))
        Add(NameOf(*node) + " is down", /*reported_after=*/0);
    }
    for (uint32_t id = 0; id < registry->map.groups(); ++id) {
      if (!registry->map.SlotsOf(id).empty()) SamplePartition(id);
      if (registry->map.MoveOf(id) == nullptr) continue;
      Add("the moves of revision " + std::to_string(registry->revision) + " stay at " +
              std::to_string(moved_bytes) + " bytes",
          kStuckAfter);
    }
  }

  void SamplePartition(uint32_t id) {
    const std::string name = "partition " + std::to_string(id);
    const NodeMachine* leader = cluster_.LeaderOf(id);
    bool is_elected = false;
    raft::Term term = 0;
    for (const auto& node : cluster_.nodes()) {
      const WatchedReplica* replica = node->replica(id);
      if (replica == nullptr || !replica->host->partition().started()) continue;
      const raft::Core& core = replica->host->core();
      is_elected = is_elected || core.role() == raft::Role::kLeader;
      term = std::max(term, core.term());
      if (leader == nullptr) continue;
      const raft::Core& leading = leader->replica(id)->host->core();
      const raft::Index done = std::min(core.commit(), replica->host->replica().executed());
      if (leading.configuration().IsVoter(core.id()) && done < leading.last().index)
        Add(name + " stays at entry " + std::to_string(done) + " on " + NameOf(*node), kStuckAfter);
    }
    if (!is_elected) Add(name + " has no leader in term " + std::to_string(term), kAtOnce);
    if (leader == nullptr) Add(name + " is not served", kStuckAfter);
  }

  static std::string NameOf(const NodeMachine& node) {
    return "process " + std::to_string(node.incarnation()) + " of node " +
           std::to_string(node.seat());
  }

  bool IsMemberForAll(const NodeMachine& node) const {
    return std::ranges::all_of(cluster_.nodes(), [&](const auto& other) {
      const std::optional<server::Registry>& own = other->registry();
      return !own || (own->Find(node.self()) != nullptr && !own->IsRemoved(node.self()));
    });
  }

  // Only a trouble that lasts from the request to the reply counts.
  Reply Ask(const NodeMachine& node) {
    const Time asked = cluster_.now();
    const Reply status = Client(cluster_, node.seat()).Call({"OVERVIEW", "STATUS", "BRIEF"});
    if (IsError(status)) return status;
    Sample();
    const auto trouble =
        std::ranges::find_if(due_, [=](const auto& each) { return each.second < asked; });
    if (trouble == due_.end()) return status;
    cluster_.Count("health: verdicts during trouble");
    if (FieldOf(status, "verdict").text == "ok")
      cluster_.Violation("says that all is well, but " + trouble->first, node.seat());
    return status;
  }

  bool IsJustified(const std::string& code, const Reply& status) const {
    const Plan& plan = cluster_.plan;
    const std::vector<Reply>& nodes = FieldOf(status, "nodes").elements;
    const auto active = std::ranges::count_if(
        nodes, [](const Reply& node) { return FieldOf(node, "membership").text == "active"; });
    if (code == "under-replicated" || code == "partitions-at-risk")
      return active < std::stoll(FieldOf(FieldOf(status, "cluster"), "replication-factor").text);
    if (code == "data-lost") return !plan.keeps_data;
    if (code == "writes-lost") return !plan.keeps_data || cluster_.has_restarted_a_group();
    if (code == "loss-tolerated") return !plan.keeps_data || plan.Has("cache");
    if (code == "flushed") return plan.Has("changes") || plan.Has("mirror");
    if (code == "memory-full")
      return plan.settings.contains("maxmemory") || plan.settings.contains("maxmemory-process");
    // These only describe what the operator has chosen.
    return code == "no-backup" || code == "two-nodes" || code == "uneven-zones" ||
           code == "node-drained" || code == "maintenance";
  }

  std::string WhatIsUnwell(const NodeMachine& node) {
    const server::Registry* registry = cluster_.NewestRegistry();
    if (registry != nullptr && registry->IsRemoved(node.self())) return "";
    const Reply status = Ask(node);
    if (IsError(status)) return status.text;
    for (const Reply& finding : FieldOf(status, "findings").elements) {
      if (!IsJustified(FieldOf(finding, "code").text, status)) return TextOf(finding);
    }
    const std::string page = FetchPage(cluster_, node.seat(), "/readyz");
    if (!page.starts_with("HTTP/1.1 200")) return "/readyz gets " + page;
    cluster_.Count("health: members well in the end");
    return "";
  }

  // A node retries its checkpoints. The operator must repeat a failed SAVE.
  void RepeatFailedSaves() {
    for (const auto& node : cluster_.nodes()) {
      if (node->log().find(" was not written: ") != std::string::npos)
        Client(cluster_, node->seat()).Call({"SAVE"});
    }
  }

  // A merged partition stays until it has forgotten its transactions, which may take two minutes.
  void AwaitHealth(const NodeMachine& node) {
    const std::string title = "node " + std::to_string(node.seat()) + " does not get well";
    cluster_.Await(5 * Stage::kSettlesWithin / 2, title, [&] {
      const std::string problem = WhatIsUnwell(node);
      if (problem.empty()) return problem;
      node.Note("is not well yet: " + problem);
      if (problem.starts_with("[code save-failing")) RepeatFailedSaves();
      cluster_.Sleep(kSecond);
      return problem + "\n" + cluster_.WhatDiffers(/*under_load=*/true);
    });
  }

  SimCluster& cluster_;
  std::map<std::string, Time> due_;  // The present troubles, and from when each must be reported.
  std::map<std::string, Time> earlier_;  // Those of the sample before.
};

}  // namespace

const Workload kHealth = {"health", 80, NeedsNothing,
                          [](Stage& stage) { HealthCheck(stage).Run(); }};

}  // namespace sim
