// CLUSTER HANDOVER and FAILOVER: they make a node give up its leaderships, and reply once other
// nodes lead.
#include <algorithm>
#include <expected>
#include <memory>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/commands/cluster/cluster_commands.h"
#include "server/commands/overview/ask_nodes.h"
#include "server/commands/overview/node_names.h"
#include "server/commands/overview/wording.h"
#include "server/commands/roles/roles.h"
#include "server/commands/session/session_server.h"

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
  uint64_t deadline_ms;       // Slow clock.
  std::string success;        // The reply.
  std::function<void(std::string)> answer;
};

// A transfer fails if the follower has to catch up first, so every round asks again.
void RunHandOverRound(const std::shared_ptr<PendingHandOver>& pending) {
  const auto check = [pending] {
    const Topology& topology = *pending->services.topology();
    const overview::Question& question = pending->question;
    std::erase_if(pending->led, [&](uint32_t id) {
      if (id >= topology.partitions.size()) return true;
      const raft::NodeId leader = topology.partitions[id].leader;
      if (question.successor != raft::kNobody) return leader == question.successor;
      return leader != raft::kNobody && leader != question.node;
    });
    if (pending->led.empty()) return pending->answer(pending->success);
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

// `wanted` is kNobody if any follower will do.
bool HasLiveFollower(const Topology& topology, const PartitionPlacement& group,
                     raft::NodeId wanted) {
  return std::ranges::any_of(group.replicas, [&](raft::NodeId id) {
    const ClusterNode* node = topology.Find(id);
    return id != group.leader && (wanted == raft::kNobody || id == wanted) && node != nullptr &&
           node->connected && !node->suspected;
  });
}

// Returns the partitions that have to move, or an error.
std::expected<std::vector<uint32_t>, std::string> PartitionsToHandOver(
    const ShardState& state, const overview::Question& question) {
  const Topology& topology = *state.topology;
  const bool has_successor = question.successor != raft::kNobody;
  if (has_successor && Speaks040(state)) return std::unexpected(std::string(kNotUpgradedError));
  std::vector<uint32_t> led;
  for (uint32_t id = 0; id < topology.partitions.size(); ++id) {
    const bool is_meant = question.partitions.empty() || question.partitions.front() == id;
    if (!is_meant || topology.partitions[id].leader != question.node) continue;
    if (!HasLiveFollower(topology, topology.partitions[id], question.successor)) {
      return std::unexpected("ERR Partition " + std::to_string(id) +
                             (has_successor ? " has no follower on that node that could lead it"
                                            : " has no other replica that could lead it"));
    }
    led.push_back(id);
  }
  if (has_successor && led.empty())
    return std::unexpected("ERR The node does not lead the partition");
  return led;
}

// Returns false after an error reply.
bool ParseHandOverOption(SessionCall& call, std::span<const std::string_view> rest,
                         overview::Question& question) {
  const auto is = [rest](std::string_view name) {
    return rest.size() >= 2 && base::EqualsIgnoreCase(rest[0], name);
  };
  if (is("to")) {
    const std::optional<ClusterNode> successor = overview::FindNamedNode(call, rest[1]);
    if (successor) question.successor = successor->id;
    return successor.has_value();
  }
  std::string_view error;
  if (is("hold")) {
    question.number = base::ParseNumber<uint64_t>(rest[1]).value_or(UINT64_MAX);
    if (question.number > kHandOverHoldSecondsMax)
      error = "ERR HOLD must be from 0 to 86400 seconds";
  } else if (is("partition")) {
    question.partitions = {base::ParseNumber<uint64_t>(rest[1]).value_or(UINT64_MAX)};
    if (question.partitions[0] >= call.node.topology()->partitions.size())
      error = "ERR No such partition";
  } else {
    error = "ERR syntax error, try CLUSTER HANDOVER node-id [PARTITION n [TO node]] [HOLD seconds]";
  }
  if (!error.empty()) call.reply.Error(error);
  return error.empty();
}

constexpr uint64_t kFailoverMsMax = 60'000;  // Nothing else ends the attempts.

struct FailoverOptions {
  std::string target;  // host:port
  uint64_t timeout_ms = 0;
  bool forces = false;
};

// The errors are Redis's.
std::expected<FailoverOptions, std::string_view> ParseFailoverOptions(
    std::span<const std::string_view> rest) {
  if (rest.size() == 1 && base::EqualsIgnoreCase(rest[0], "abort"))
    return std::unexpected("ERR No failover in progress.");
  FailoverOptions options;
  while (!rest.empty()) {
    if (base::EqualsIgnoreCase(rest[0], "timeout") && rest.size() >= 2 && options.timeout_ms == 0) {
      const std::optional<int64_t> timeout_ms = ParseInteger(rest[1]);
      if (!timeout_ms) return std::unexpected(kNotAnInteger);
      if (*timeout_ms <= 0) return std::unexpected("ERR FAILOVER timeout must be greater than 0");
      options.timeout_ms = std::min(static_cast<uint64_t>(*timeout_ms), kFailoverMsMax);
      rest = rest.subspan(2);
    } else if (base::EqualsIgnoreCase(rest[0], "to") && rest.size() >= 3 &&
               options.target.empty()) {
      if (!ParseInteger(rest[2])) return std::unexpected(kNotAnInteger);
      const std::string host = Excerpt(rest[1]);
      options.target = (host.contains(':') ? "[" + host + "]:" : host + ":").append(rest[2]);
      rest = rest.subspan(3);
    } else if (base::EqualsIgnoreCase(rest[0], "force") && !options.forces) {
      options.forces = true;
      rest = rest.subspan(1);
    } else {
      return std::unexpected(kSyntaxError);
    }
  }
  return options;
}

// The master of one Redis leads the first partition. In the other views a node gives up all.
std::expected<overview::Question, std::string_view> QuestionOfFailover(
    const SessionCall& call, const FailoverOptions& options) {
  const Topology& topology = *call.node.topology();
  overview::Question question{.topic = overview::Question::kHandOver,
                              .number = kHandOverHoldSeconds,
                              .node = topology.self};
  if (call.sees_one_redis()) {
    if (SeesReplica(call))
      return std::unexpected("ERR FAILOVER is not valid when server is a replica.");
    question.node = topology.partitions[kMasterPartition].leader;
    if (question.node == raft::kNobody) return std::unexpected("ERR FAILOVER already in progress.");
  }
  if (call.sees_one_redis() || topology.partitions.size() == 1)
    question.partitions = {kMasterPartition};
  if (options.forces && (options.timeout_ms == 0 || options.target.empty())) {
    return std::unexpected(
        "ERR FAILOVER with force option requires both a timeout and target HOST and IP.");
  }
  if (options.target.empty()) return question;
  if (question.partitions.empty())
    return std::unexpected("ERR FAILOVER TO needs a single master: use CLUSTER HANDOVER");
  const std::vector<size_t> named =
      operations::MembersNamed(overview::MembersOf(topology), options.target);
  if (named.size() != 1 || topology.nodes[named[0]].id == question.node)
    return std::unexpected("ERR FAILOVER target HOST and PORT is not a replica.");
  question.successor = topology.nodes[named[0]].id;
  return question;
}

}  // namespace

void ClusterHandOver(SessionCall& call) {
  if (!RequireCluster(call)) return;
  if (!call.node.topology()->formed) return call.reply.Error("ERR The cluster is not formed");
  const std::optional<ClusterNode> node = overview::FindNamedNode(call, call.args[2]);
  if (!node) return;
  overview::Question question{
      .topic = overview::Question::kHandOver, .number = kHandOverHoldSeconds, .node = node->id};
  for (size_t i = 3; i < call.args.size(); i += 2) {
    if (!ParseHandOverOption(call, call.args.subspan(i), question)) return;
  }
  if (question.successor != raft::kNobody && question.partitions.empty())
    return call.reply.Error("ERR TO needs PARTITION");
  if (!node->connected || node->suspected) return call.reply.Error("ERR The node does not answer");
  const auto led = PartitionsToHandOver(call.node.state, question);
  if (!led) return call.reply.Error(led.error());
  RunHandOverRound(std::make_shared<PendingHandOver>(
      call.node, question, *led, call.node.state.time.slow_ms() + kHandOverTimeoutMs,
      IntegerReply(led->size()), call.session.Defer()));
}

// FORCE cannot do more than the usual way, because Raft elects no replica that lacks a write.
void Failover(SessionCall& call) {
  const auto options = ParseFailoverOptions(call.args.subspan(1));
  if (!options) return call.reply.Error(options.error());
  if (!call.node.state.clustered()) {
    return call.reply.Error(
        "ERR FAILOVER is not supported: use CLIENT PAUSE here, and REPLICAOF NO ONE on the "
        "replica");
  }
  if (!call.node.topology()->formed) return call.reply.Error("ERR The cluster is not formed");
  const auto question = QuestionOfFailover(call, *options);
  if (!question) return call.reply.Error(question.error());
  const auto led = PartitionsToHandOver(call.node.state, *question);
  if (!led) return call.reply.Error(led.error());
  if (led->empty()) return call.reply.Error("ERR FAILOVER is not valid when server is a replica.");
  const uint64_t timeout_ms = options->timeout_ms != 0 ? options->timeout_ms : kHandOverTimeoutMs;
  RunHandOverRound(std::make_shared<PendingHandOver>(call.node, *question, *led,
                                                     call.node.state.time.slow_ms() + timeout_ms,
                                                     OkReply(), call.session.Defer()));
}

}  // namespace server::commands
