#include "tests/simulation/cluster/sim_cluster.h"

#include <algorithm>
#include <set>
#include <utility>

#include "tests/simulation/linearizability/checker.h"
#include "tests/simulation/linearizability/transaction_checker.h"

namespace sim {
namespace {

constexpr Time kAuditEvery = 250 * kMillisecond;
// After faults have stopped: processes start again within a second, and elections take a few
// timeouts.
constexpr Time kServesWithin = 15 * kSecond;
constexpr Time kConvergesWithin = 60 * kSecond;
constexpr raft::Index kEntriesBehindMax = 16;  // Of a replica that has caught up under load.

// Seat, tenant and generation of a replica.
std::string Short(raft::NodeId replica) {
  return std::to_string(SeatOf(replica)) + "." + std::to_string((replica >> 16) / kSeats) + "." +
         std::to_string(server::GenerationOf(replica));
}

}  // namespace

SimCluster::SimCluster(const Plan& plan)
    : plan_(plan),
      random_(plan.seed),
      journal_(queue_),
      network_(queue_, random_.Next(),
               [this](Seat from, Seat to, std::string packet) {
                 journal_.Mix(static_cast<uint64_t>(queue_.now()));
                 journal_.Mix(packet);
                 nodes_[to - 1]->OnPacket(from, std::move(packet));
               }),
      clients_(ClientEnvironment(), random_.Next()),
      transactions_(ClientEnvironment(), random_.Next()),
      chains_(ClientEnvironment(), network_, random_.Next()),
      queues_(ClientEnvironment(), random_.Next()),
      cache_(ClientEnvironment(), ~plan.seed),
      nemesis_({.queue = queue_,
                .journal = journal_,
                .plan = plan_,
                .network = network_,
                .nodes = nodes_,
                .missing_replica = [this] { return WhatDiffers(/*under_load=*/true); },
                .violation = [this](const std::string& what) { Violation(0, what); }},
               random_.Next()),
      liveness_(plan_, network_, nodes_) {
  network_.set_quality(plan.network);
  SimNode::World& world = *this;
  for (Seat seat = 1; seat <= plan.nodes; ++seat) {
    nodes_.push_back(std::make_unique<SimNode>(world, seat, random_.Next()));
  }
}

SimCluster::~SimCluster() {
  ending_ = true;
  nodes_.clear();
  queue_.Clear();  // The remaining events refer to destroyed objects.
}

Clients::Environment SimCluster::ClientEnvironment() {
  return {.queue = queue_,
          .journal = journal_,
          .plan = plan_,
          .node = [this](Seat seat) -> SimNode& { return *nodes_[seat - 1]; },
          .violation = [this](const std::string& what) { Violation(0, what); }};
}

void SimCluster::SendCall(SimNode& from, Seat to, CallFrame frame) {
  journal_.Mix(frame.payload);
  network_.SendInOrder(from.seat(), to, [this, sender = from.self(), to, frame = std::move(frame)] {
    nodes_[to - 1]->OnCall(sender, frame);
  });
}

void SimCluster::Send(Seat from, Seat to, std::string packet) {
  network_.Send(from, to, std::move(packet));
}

void SimCluster::OnFlushed(SimNode& node, SimReplica& replica) {
  std::string fault = invariants_.AfterFlush(node, replica);
  if (fault.empty() && plan_.moves_slots) fault = slots_.AfterFlush(node, replica);
  if (!fault.empty()) Violation(node.seat(), fault);
}

void SimCluster::OnSlotsMoved(SimNode& node, const server::PartitionHost& host,
                              discovery::SlotEpoch epoch) {
  const std::string fault = slots_.OnDecided(host, epoch);
  if (!fault.empty()) Violation(node.seat(), fault);
  nemesis_.OnSlotsMoved(node, host.id());
}

void SimCluster::OnProcessEnded(SimNode& node, bool machine_too) {
  if (ending_) return;
  nemesis_.OnProcessEnded(node, machine_too);
  if (plan_.transaction_clients == 0 && !plan_.moves_slots) return;
  locks_.OnProcessEnded(node, queue_.now());
  // Peers notice the loss of their connections even if the node is back at once.
  queue_.At(queue_.now() + SimNode::kConnectedFor, [this, ended = node.self()] {
    for (const auto& peer : nodes_) peer->AbandonCalls(ended);
  });
}

void SimCluster::Violation(Seat seat, const std::string& what) {
  const std::string text = (seat == 0 ? "" : "node " + std::to_string(seat) + ": ") + what;
  journal_.Note(seat, "VIOLATION " + what);
  if (violation_.empty()) {
    violation_ = "at " + std::to_string(queue_.now() / kMillisecond) + " ms: " + text;
  }
}

void SimCluster::RunUntil(Time until) {
  while (violation_.empty() && !queue_.empty() && queue_.next() <= until) queue_.Step();
  queue_.JumpTo(until);
}

bool SimCluster::RunUntilTrue(const bool& done, Time limit) {
  const Time until = queue_.now() + limit;
  while (!done && violation_.empty() && !queue_.empty() && queue_.next() <= until) queue_.Step();
  return done;
}

void SimCluster::Audit() {
  for (const auto& node : nodes_) {
    for (const auto& [id, replica] : node->replicas()) {
      std::string fault = invariants_.CheckState(*node, replica);
      if (fault.empty() && plan_.moves_slots) fault = SlotWatch::CheckKeys(replica);
      if (!fault.empty()) return Violation(node->seat(), fault);
    }
  }
  if (const server::Registry* registry = NewestRegistry()) {
    const uint32_t factor = registry->replication_factor;
    factor_changes_ += std::exchange(factor_, factor) != factor ? 1 : 0;
  }
  // Little changes while a run waits for outcomes to be forgotten.
  const Time delay = queue_.now() < plan_.duration + kServesWithin ? kAuditEvery : 20 * kAuditEvery;
  if (plan_.clients > 0) queue_.At(queue_.now() + delay, [this] { Audit(); });
}

void SimCluster::WatchLeaders() {
  const std::string fault = liveness_.Check(queue_.now());
  if (!fault.empty()) return Violation(0, fault);
  queue_.At(queue_.now() + Liveness::kCheckEvery, [this] { WatchLeaders(); });
}

void SimCluster::WatchLocks() {
  locks_.Sample(queue_.now());
  queue_.At(queue_.now() + LockWatch::kSampleEvery, [this] { WatchLocks(); });
}

RunResult SimCluster::Run() {
  for (const auto& node : nodes_) node->Start();
  if (plan_.clients > 0) {
    clients_.Start();
    transactions_.Start();
    if (plan_.transaction_clients > 0) {
      chains_.Start();
      queues_.Start();
      cache_.Start();
      WatchLocks();
    }
    Audit();
    if (plan_.checks_leaders) WatchLeaders();
  }
  nemesis_.Start();
  if (plan_.moves_slots) reshaper_.Start();
  RunUntil(plan_.duration);
  RunResult result;
  if (plan_.clients > 0) {
    nemesis_.Stop();
    if (violation_.empty()) Recover();
    clients_.Stop();
    transactions_.Stop();
    chains_.Stop();
    queues_.Stop();
    cache_.Stop();
    RunUntil(queue_.now() + plan_.timeout_max + kSecond);
    if (violation_.empty() && plan_.transaction_clients > 0) SettleTransactions();
    if (violation_.empty() && plan_.moves_slots) SettleMoves();
    if (violation_.empty()) Converge();
    if (violation_.empty()) CheckHistories(result);
  }
  result.transactions = transactions_.counts();
  result.transactions.anomalies = anomalies_;
  result.transactions.on_chains = static_cast<uint64_t>(
      std::ranges::count(chains_.history(), linearizability::ChainOperation::End::kDone,
                         &linearizability::ChainOperation::end));
  for (const auto& pop : queues_.history().pops)
    result.transactions.popped += pop.taken.has_value();
  result.transactions.cache += cache_.counts();
  result.orphaned_locks = locks_.orphaned();
  result.moves = slots_.counts();
  result.moves.factor_changes = factor_changes_;
  result.moves.runs = plan_.moves_slots ? 1 : 0;
  result.seed = plan_.seed;
  result.violation = violation_;
  if (!violation_.empty()) result.journal = journal_.Text();
  result.plan = plan_.Text();
  result.duration = queue_.now();
  result.events = queue_.done();
  result.hash = journal_.hash();
  result.faults = nemesis_.counts();
  for (const auto& node : nodes_) result.disk_faults += node->disk().counts();
  result.clients = clients_.counts();
  result.elections = invariants_.elections();
  result.leaderless = liveness_.longest();
  result.committed = invariants_.committed();
  result.states_compared = invariants_.states_compared();
  return result;
}

// Waits until every partition serves again.
void SimCluster::Recover() {
  std::set<uint32_t> missing;
  bool done = false;
  for (uint32_t partition = 0; partition < plan_.groups_max(); ++partition) {
    missing.insert(partition);
    clients_.Probe(partition, [&, partition] {
      missing.erase(partition);
      done = missing.empty();
    });
  }
  if (RunUntilTrue(done, kServesWithin) || !violation_.empty()) return;
  std::string text;
  if (const server::Registry* registry = NewestRegistry(); registry && plan_.moves_slots) {
    text = slots_.WhatMoves(registry->map);
    for (uint32_t id = 0; id < registry->placements.size(); ++id) text += "\n  " + StateOf(id);
  } else {
    for (const uint32_t partition : missing) text += "\n  " + StateOf(partition);
  }
  Violation(0, "not served " + std::to_string(kServesWithin / kSecond) +
                   " s after the faults stopped:" + text);
}

std::string SimCluster::StateOf(uint32_t partition) const {
  std::string text = "partition " + std::to_string(partition) + ":";
  for (const auto& node : nodes_) {
    text += "\n    node " + std::to_string(node->seat());
    const SimReplica* replica = node->replica(partition);
    if (replica == nullptr || !replica->host->partition().started()) {
      text += !node->running() ? " does not run" : replica == nullptr ? " -" : " loads";
      continue;
    }
    static constexpr const char* kRoles[] = {"follows", "asks", "campaigns", "leads"};
    const raft::Replica& raft = replica->host->replica();
    const raft::Core& core = raft.core();
    text += std::string(" ") + kRoles[static_cast<size_t>(core.role())] + " in term " +
            std::to_string(core.term()) + " log " + std::to_string(core.last().term) + "/" +
            std::to_string(core.last().index) + " stored " + std::to_string(core.log().stored()) +
            " commit " + std::to_string(core.commit()) + " executed " +
            std::to_string(raft.executed()) + (raft.rebuilding() ? " rebuilding" : "") + " as " +
            Short(core.id()) + " voters";
    for (const raft::NodeId voter : core.configuration().voters) {
      text +=
          " " + std::to_string(SeatOf(voter)) + "." + std::to_string(server::GenerationOf(voter));
    }
  }
  return text;
}

void SimCluster::Await(Time limit, const std::string& title,
                       const std::function<std::string()>& problem) {
  const Time until = queue_.now() + limit;
  while (violation_.empty()) {
    const std::string text = problem();
    if (text.empty()) return;
    if (queue_.now() >= until) return Violation(0, title + ": " + text);
    RunUntil(queue_.now() + 100 * kMillisecond);
  }
}

// A group is retired only when it has forgotten the outcomes of its transactions.
void SimCluster::SettleMoves() {
  constexpr auto kKept = static_cast<Time>(server::kOutcomeKeptMs) * kMillisecond;
  Await(kConvergesWithin + (plan_.transaction_clients > 0 ? kKept : 0),
        "the slots do not come to rest", [this] {
          const server::Registry* registry = NewestRegistry();
          if (registry == nullptr) return std::string("no cluster has formed");
          std::string text = slots_.WhatMoves(registry->map);
          const uint32_t wanted = registry->sizing.partitions;
          if (wanted != 0 && wanted != registry->map.partitions())
            text += "\n  the number of partitions is not " + std::to_string(wanted);
          return text.empty() ? text : text + "\n" + server::Encode(*registry);
        });
}

// The final reads come after the locks have gone, because they could push revocable ones aside.
void SimCluster::SettleTransactions() {
  Await(kServesWithin, "left behind", [this] { return locks_.AnyLock(); });
  const auto missing = std::make_shared<int>(3);
  const auto on_read = [missing] { --*missing; };
  transactions_.ReadAll(on_read);
  chains_.ReadAll(on_read);
  queues_.ReadAll(on_read);
  Await(kServesWithin, "at the end",
        [missing] { return *missing == 0 ? "" : "a transaction cannot read"; });
  if (violation_.empty()) CheckTransactionHistories();
  // Each new leader keeps an outcome for the whole time again.
  constexpr auto kKept = static_cast<Time>(server::kOutcomeKeptMs) * kMillisecond;
  Await(kConvergesWithin + 2 * kKept, "left behind", [this] { return locks_.AnyRecord(); });
}

void SimCluster::CheckTransactionHistories() {
  const auto anomalies = linearizability::CheckTransactions(transactions_.history());
  if (!anomalies.empty()) Violation(0, "not strictly serializable: " + anomalies[0].report);
  const std::vector<std::string> disorders = linearizability::CheckChains(chains_.history());
  if (!disorders.empty()) Violation(0, "out of order: " + disorders[0]);
  const std::string on_queues = CheckQueues(queues_.history());
  if (!on_queues.empty()) Violation(0, "blocking pops: " + on_queues);
  anomalies_ = anomalies.size() + disorders.size() + (on_queues.empty() ? 0 : 1);
}

// Waits until all replicas hold the same data.
void SimCluster::Converge() {
  bool read = false;
  clients_.ReadAll([&] { read = true; });
  if (!RunUntilTrue(read, kServesWithin) && violation_.empty()) {
    return Violation(0, "not everything can be read at the end");
  }
  Await(kConvergesWithin, "does not converge",
        [this] { return WhatDiffers(/*under_load=*/false); });
  if (violation_.empty()) Audit();
}

const server::Registry* SimCluster::NewestRegistry() const {
  const server::Registry* newest = nullptr;
  for (const auto& node : nodes_) {
    if (!node->running() || !node->cluster().formed()) continue;
    const server::Registry& own = *node->cluster().registry();
    if (newest == nullptr || own.revision > newest->revision) newest = &own;
  }
  return newest;
}

const SimNode* SimCluster::LeaderOf(uint32_t partition) const {
  const SimNode* leader = nullptr;
  raft::Term term = 0;
  for (const auto& node : nodes_) {
    const SimReplica* replica = node->replica(partition);
    if (replica == nullptr || !replica->host->partition().started()) continue;
    if (!replica->host->partition().serving()) continue;
    const raft::Term own = replica->host->core().term();
    if (own > term) leader = node.get();
    term = std::max(term, own);
  }
  return leader;
}

std::string SimCluster::WhatDiffers(bool under_load) const {
  const server::Registry* registry = NewestRegistry();
  if (registry == nullptr) return "no cluster has formed";
  for (const auto& node : nodes_) {
    const std::string name = "node " + std::to_string(node->seat());
    if (!node->running()) return name + " does not run: " + node->refuses();
    if (!under_load && node->owes_replies()) return name + " has a session that still waits";
    const server::RegistryNode* member = registry->Find(node->self());
    const bool removed = member != nullptr && member->state != server::RegistryNode::State::kActive;
    if (removed) continue;
    if (!node->cluster().formed()) {
      return name + " is of no cluster; " + StateOf(server::kControlGroup) + "\n" +
             server::Encode(*registry);
    }
    const server::Registry& own = *node->cluster().registry();
    if (own.cluster_id != registry->cluster_id) return name + " is of another cluster";
    if (own.revision != registry->revision) return name + " has an old registry";
    if (!node->keeper().lost().empty()) return name + " waits for a new replica";
  }
  for (uint32_t partition = 0; partition < registry->placements.size(); ++partition) {
    if (std::string text = WhatDiffersIn(partition, *registry, under_load); !text.empty())
      return text;
  }
  return WhatDiffersIn(server::kControlGroup, *registry, under_load);
}

std::string SimCluster::WhatDiffersIn(uint32_t partition, const server::Registry& registry,
                                      bool under_load) const {
  const SimNode* leader = LeaderOf(partition);
  if (leader == nullptr) return "nobody leads " + StateOf(partition);
  const raft::Core& leading = leader->replica(partition)->host->core();
  std::vector<raft::NodeId> voters = leading.configuration().voters;
  std::vector<raft::NodeId> wanted = registry.PlacementOf(partition)->replicas;
  std::sort(voters.begin(), voters.end());
  std::sort(wanted.begin(), wanted.end());
  if (leading.configuration().joint() || !leading.configuration().learners.empty() ||
      voters != wanted) {
    std::string text = "members are not those that are wanted:";
    for (const raft::NodeId id : wanted) text += " " + Short(id);
    return text + "; " + StateOf(partition);
  }
  for (const raft::NodeId voter : voters) {
    const SimReplica* replica = nodes_[SeatOf(voter) - 1]->replica(partition);
    if (replica == nullptr || !replica->host->partition().started()) {
      return "a member has not started: " + StateOf(partition);
    }
    const raft::Replica& raft = replica->host->replica();
    const raft::Index newest = leading.last().index;
    const bool is_current = under_load
                                ? leading.IsCaughtUp(voter, kEntriesBehindMax) &&
                                      raft.core().term() == leading.term() &&
                                      raft.executed() >= leading.first_own()
                                : raft.core().last().index == newest &&
                                      raft.core().commit() == newest && raft.executed() == newest;
    if (raft.core().id() != voter || raft.rebuilding() || replica->host->lost() || !is_current) {
      return "a member is not up to date: " + StateOf(partition);
    }
  }
  return "";
}

void SimCluster::CheckHistories(RunResult& result) {
  const linearizability::Limits limits{.steps_max = 2'000'000, .memory_bytes_max = 256 << 20};
  const linearizability::Verdict verdict = linearizability::Check(clients_.history(), limits);
  result.objects_checked = verdict.objects;
  for (const linearizability::Problem& problem : verdict.problems) {
    if (problem.answer == linearizability::Answer::kUndecided) {
      ++result.undecided;
    } else {
      Violation(0, "not linearizable: " + problem.object + "\n" + problem.report);
    }
  }
}

std::string SimCluster::Describe() const { return plan_.Text() + "\n" + journal_.Text(); }

}  // namespace sim
