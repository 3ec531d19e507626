// CLUSTER VERIFY compares the replicas of one partition at a time. The reply has a line per
// partition, a line per differing or silent replica, and a summary.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/api/services.h"
#include "server/call/numbers.h"
#include "server/commands/cluster/cluster_commands.h"
#include "server/partition/replica/replica_id.h"
#include "server/partition/replica/verifier.h"
#include "server/platform/config/settings.h"

namespace server::commands {
namespace {

using State = Verification::Replica::State;

struct VerifyRound {
  Services& node;  // Outlives the node's sessions and their requests.
  TopologyPtr topology;
  std::vector<uint32_t> partitions;
  std::function<void(std::string)> answer;
  size_t next = 0;
  std::vector<std::string> lines = {};
  size_t verified = 0;
  uint64_t keys = 0;
  size_t mismatches = 0;
  size_t silent = 0;
};

std::string Describe(const Topology& topology, raft::NodeId id) {
  const ClusterNode* node = topology.Find(NodeOf(id));
  if (node == nullptr) return std::to_string(id);
  return node->name + " at=" + node->host + ":" + std::to_string(node->port);
}

void AddLines(VerifyRound& round, uint32_t partition, const Verification& outcome) {
  const std::string begin = "partition=" + std::to_string(partition) + " ";
  if (!outcome.error.empty()) {
    round.lines.push_back(begin + "error=" + outcome.error);
    return;
  }
  const auto count = [&](State state) {
    size_t replicas = 0;
    for (const auto& replica : outcome.replicas) replicas += replica.state == state ? 1 : 0;
    return replicas;
  };
  const auto number = [](uint64_t value) { return std::to_string(value); };
  round.lines.push_back(
      begin + "slots=" + round.topology->map.SlotsOf(partition).ToString() +
      " log=" + number(outcome.at.term) + "/" + number(outcome.at.index) +
      " keys=" + number(outcome.keys) + " ranges=" + number(outcome.marker.ranges) + " replicas=" +
      number(outcome.replicas.size() + 1) + " equal=" + number(count(State::kEqual)) +
      " differing=" + number(count(State::kDiffers)) + " silent=" + number(count(State::kSilent)) +
      " mismatches=" + number(outcome.mismatches()) + " ms=" + number(outcome.duration_ms));
  for (const Verification::Replica& replica : outcome.replicas) {
    const std::string node = Describe(*round.topology, replica.node);
    if (replica.state == State::kSilent) round.lines.push_back(begin + "silent=" + node);
    if (replica.state != State::kDiffers) continue;
    std::string slots;
    for (const uint32_t range : replica.differing) {
      slots += (slots.empty() ? "" : ",") + outcome.marker.SlotsText(range);
    }
    round.lines.push_back(begin + "differing=" + node + " slots=" + slots);
  }
  ++round.verified;
  round.keys += outcome.keys;
  round.mismatches += outcome.mismatches();
  round.silent += count(State::kSilent);
}

void VerifyNext(const std::shared_ptr<VerifyRound>& round) {
  if (round->next < round->partitions.size()) {
    const uint32_t partition = round->partitions[round->next++];
    return round->node.maintenance.Verify(partition,
                                          [round, partition](const Verification& outcome) {
                                            AddLines(*round, partition, outcome);
                                            VerifyNext(round);
                                          });
  }
  round->lines.push_back("verified=" + std::to_string(round->verified) +
                         " keys=" + std::to_string(round->keys) +
                         " mismatches=" + std::to_string(round->mismatches) +
                         " silent=" + std::to_string(round->silent));
  std::string reply;
  resp::Writer writer(reply, 2);
  writer.Array(round->lines.size());
  for (const std::string& line : round->lines) writer.Bulk(line);
  round->answer(std::move(reply));
}

}  // namespace

void ClusterVerify(SessionCall& call) {
  if (!RequireCluster(call)) return;
  const TopologyPtr topology = call.node.topology();
  if (call.args.size() > 3) {
    return call.reply.Error("ERR wrong number of arguments for 'cluster|verify' command");
  }
  if (!topology->formed) return call.reply.Error("CLUSTERDOWN Hash slot not served");
  VerifyRound round{.node = call.node, .topology = topology, .partitions = {}, .answer = {}};
  const auto led_here = [&](uint32_t id) {
    return topology->partitions[id].leader == topology->self;
  };
  if (call.args.size() == 3) {
    const std::optional<int64_t> id = ParseInteger(call.args[2]);
    if (!id || *id < 0 || *id >= static_cast<int64_t>(topology->partitions.size())) {
      return call.reply.Error("ERR Invalid partition");
    }
    const auto partition = static_cast<uint32_t>(*id);
    const ClusterNode* leader = topology->Find(topology->partitions[partition].leader);
    if (!led_here(partition) && leader != nullptr) {
      // A cluster client follows the redirection.
      const bool by_name =
          call.node.settings().cluster_preferred_endpoint_type == EndpointType::kHostname;
      return call.reply.Error("MOVED " + std::to_string(topology->map.FirstSlot(partition)) + " " +
                              EndpointHost(*leader, by_name) + ":" +
                              std::to_string(leader->PortFor(call.session.origin.encrypted)));
    }
    round.partitions.push_back(partition);
  } else {
    for (uint32_t id = 0; id < topology->partitions.size(); ++id) {
      if (topology->map.SlotsOf(id).empty()) continue;
      if (led_here(id)) {
        round.partitions.push_back(id);
        continue;
      }
      const raft::NodeId leader = topology->partitions[id].leader;
      const std::string where = leader == raft::kNobody ? "(nobody)" : Describe(*topology, leader);
      round.lines.push_back("partition=" + std::to_string(id) + " led-by=" + where);
    }
  }
  round.answer = call.session.Defer();
  VerifyNext(std::make_shared<VerifyRound>(std::move(round)));
}

}  // namespace server::commands
