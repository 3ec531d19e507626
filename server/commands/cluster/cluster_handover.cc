// CLUSTER HANDOVER: makes a node give up its leaderships, and replies once other nodes lead.
#include <algorithm>
#include <memory>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "server/call/replies.h"
#include "server/commands/cluster/cluster_commands.h"
#include "server/commands/overview/ask_nodes.h"
#include "server/commands/overview/wording.h"

namespace server::commands {
namespace {

constexpr uint64_t kHandOverHoldSeconds = 600;
constexpr uint64_t kHandOverHoldSecondsMax = 86'400;
constexpr uint64_t kHandOverTimeoutMs = 30'000;
constexpr int64_t kHandOverRoundMs = 250;

struct PendingHandOver {
  Services& services;
  overview::Question question;
  std::vector<uint32_t> led;  // Those of the partitions that have no other leader yet.
  size_t count;
  uint64_t deadline_ms;  // Slow clock.
  std::function<void(std::string)> answer;
};

// A transfer fails if the follower has to catch up first, so every round asks again.
void RunHandOverRound(const std::shared_ptr<PendingHandOver>& pending) {
  const auto check = [pending] {
    const Topology& topology = *pending->services.topology();
    std::erase_if(pending->led, [&](uint32_t id) {
      if (id >= topology.partitions.size()) return true;
      const raft::NodeId leader = topology.partitions[id].leader;
      return leader != raft::kNobody && leader != pending->question.node;
    });
    if (pending->led.empty()) return pending->answer(IntegerReply(pending->count));
    if (pending->services.state.time.slow_ms() < pending->deadline_ms)
      return RunHandOverRound(pending);
    pending->answer(ErrorReply("ERR No follower has taken over " +
                               overview::Listed("partition", pending->led) + " in time"));
  };
  overview::AskNodes(pending->services, pending->question,
                     [pending, check](const overview::Answers&) {
                       pending->services.scheduler.After(kHandOverRoundMs, check);
                     });
}

// Returns the error, or nothing.
std::string ParseHandOverOptions(const SessionCall& call, overview::Question& question) {
  for (size_t i = 3; i < call.args.size(); i += 2) {
    const bool is_hold = base::EqualsIgnoreCase(call.args[i], "hold");
    if (i + 1 == call.args.size() ||
        !(is_hold || base::EqualsIgnoreCase(call.args[i], "partition")))
      return "syntax error, try CLUSTER HANDOVER node-id [PARTITION n] [HOLD seconds]";
    const uint64_t value = base::ParseNumber<uint64_t>(call.args[i + 1]).value_or(UINT64_MAX);
    if (is_hold) {
      if (value > kHandOverHoldSecondsMax) return "HOLD must be from 0 to 86400 seconds";
      question.number = value;
    } else {
      if (value >= call.node.topology()->partitions.size()) return "No such partition";
      question.partitions = {value};
    }
  }
  return "";
}

bool HasLiveFollower(const Topology& topology, const PartitionPlacement& group) {
  return std::ranges::any_of(group.replicas, [&](raft::NodeId id) {
    const ClusterNode* node = topology.Find(id);
    return id != group.leader && node != nullptr && node->connected && !node->suspected;
  });
}

}  // namespace

void ClusterHandOver(SessionCall& call) {
  if (!RequireCluster(call)) return;
  const Topology& topology = *call.node.topology();
  if (!topology.formed) return call.reply.Error("ERR The cluster is not formed");
  const auto node = std::ranges::find(topology.nodes, call.args[2], &ClusterNode::name);
  if (node == topology.nodes.end())
    return call.reply.Error("ERR Unknown node " + std::string(call.args[2].substr(0, 128)));
  overview::Question question{
      .topic = overview::Question::kHandOver, .number = kHandOverHoldSeconds, .node = node->id};
  if (const std::string error = ParseHandOverOptions(call, question); !error.empty())
    return call.reply.Error("ERR " + error);
  if (!node->connected || node->suspected) return call.reply.Error("ERR The node does not answer");
  std::vector<uint32_t> led;
  for (uint32_t id = 0; id < topology.partitions.size(); ++id) {
    const bool is_meant = question.partitions.empty() || question.partitions.front() == id;
    if (!is_meant || topology.partitions[id].leader != node->id) continue;
    if (!HasLiveFollower(topology, topology.partitions[id])) {
      return call.reply.Error("ERR Partition " + std::to_string(id) +
                              " has no other replica that could lead it");
    }
    led.push_back(id);
  }
  RunHandOverRound(std::make_shared<PendingHandOver>(
      PendingHandOver{call.node, question, led, led.size(),
                      call.node.state.time.slow_ms() + kHandOverTimeoutMs, call.session.Defer()}));
}

}  // namespace server::commands
