#include "server/commands/observing/gather_keys.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/field_codec.h"
#include "server/api/ask_peers.h"
#include "server/call/errors.h"
#include "server/call/replies.h"
#include "server/commands/observing/key_reports.h"
#include "server/commands/observing/observations.h"
#include "server/sampling/key_sampler.h"

namespace server {
namespace {

using SampleAction = ReportRequest::Action;
using NodeKeyReports = std::map<raft::NodeId, KeyReport>;

// cache.sample <topic u8 | action u8> <a KeyReport with the options>
std::vector<std::string> QuestionFor(const ReportRequest& request) {
  KeyReport carrier;
  carrier.tracking = TrackingResult{.options = request.options};
  return {"cache.sample", base::EncodeFields(request.topic, request.action), carrier.Encode()};
}

std::optional<ReportRequest> ParseReportRequest(std::span<const std::string_view> args) {
  base::Reader what(args[1]);
  const auto topic = static_cast<Topic>(what.Take<uint8_t>());
  const auto action = static_cast<SampleAction>(what.Take<uint8_t>());
  const std::optional<KeyReport> carrier = KeyReport::Decode(args[2]);
  if (!what.AtEnd() || topic == Topic::kMetrics || topic > Topic::kCompression ||
      action > SampleAction::kResetTracking || !carrier || !carrier->tracking ||
      carrier->tracking->options.sample_ratio == 0)
    return std::nullopt;
  return ReportRequest{topic, action, carrier->tracking->options};
}

void GatherFromShards(Services& services, const ReportRequest& request,
                      std::function<void(KeyReport)> done) {
  auto parts = std::make_shared<std::vector<KeyReport>>(services.state.shards);
  services.reports.Observe(
      [parts, request](size_t shard, Observations& own) {
        KeySampler& sampler = *own.keys;
        if (request.action == SampleAction::kStartTracking)
          sampler.StartTracking(request.options, /*counts_process=*/shard == 0);
        if (request.action == SampleAction::kStopTracking) sampler.StopTracking();
        if (request.action == SampleAction::kResetTracking) sampler.ResetTracking();
        (*parts)[shard] = sampler.Report(request.topic);
      },
      [parts, done = std::move(done)] {
        KeyReport sum;
        for (const KeyReport& part : *parts) sum.Add(part);
        done(std::move(sum));
      });
}

ClusterKeyReport JoinNodes(const Topology& topology, const NodeKeyReports& parts) {
  ClusterKeyReport report;
  for (const auto& [node, part] : parts) report.sum.Add(part);
  report.nodes = std::max<size_t>(topology.nodes.size(), 1);
  const std::optional<TrackingResult>& session = report.sum.tracking;
  const auto takes_part = [&session](const std::optional<TrackingResult>& own) {
    return !session || (own && own->options.start_ms == session->options.start_ms);
  };
  for (const ClusterNode& node : topology.nodes) {
    const auto part = parts.find(node.id);
    if (part == parts.end() || !takes_part(part->second.tracking))
      report.missing_nodes.push_back(node.name);
    if (part == parts.end()) ++report.silent_nodes;
  }
  report.is_complete = topology.formed && report.missing_nodes.empty() &&
                       report.sum.partitions == static_cast<double>(topology.partitions.size());
  return report;
}

}  // namespace

void GatherKeyReport(Services& services, const ReportRequest& request,
                     std::function<void(ClusterKeyReport)> done) {
  GatherFromShards(services, request, [&services, request, done = std::move(done)](KeyReport own) {
    if (services.relay == nullptr) return done({std::move(own), 1, {}});
    AskPeers(services, QuestionFor(request), [&services, own, done](const NodeAnswers& answers) {
      NodeKeyReports parts = {{services.topology()->self, own}};
      for (const auto& [node, bytes] : answers) {
        if (auto report = KeyReport::Decode(bytes)) parts.emplace(node, std::move(*report));
      }
      done(JoinNodes(*services.topology(), parts));
    });
  });
}

bool IsForbiddenName(const acl::User* user, const Command& command, std::string_view name,
                     bool is_cut) {
  if (user == nullptr) return false;
  const std::string_view args[] = {command.name, command.name, name};
  const acl::KeyUse use[] = {{.index = 2, .access = acl::kReads}};
  const acl::Attempt attempt{user->commands().IdOf(command), args, use};
  // A pattern may allow the beginning of a name, and not the whole.
  if (is_cut) return !user->AllowsWithAllKeys(attempt, acl::kReads);
  return user->Check(attempt).denied != acl::Denied::kNo;
}

void HideForbiddenNames(const acl::User* user, const Command& command, KeyReport& report) {
  const auto is_forbidden = [&](const Tally& tally) {
    return IsForbiddenName(user, command, tally.name, tally.is_cut);
  };
  for (std::vector<Tally>* rows : {&report.hot, &report.large, &report.prefixes})
    std::erase_if(*rows, is_forbidden);
  // These sizes depend on the values of other keys.
  if (IsForbiddenName(user, command, "", /*is_cut=*/true)) report.compression.clear();
  if (report.spanning) std::erase_if(report.spanning->prefixes, is_forbidden);
  if (!report.tracking) return;
  std::erase_if(report.tracking->by_cpu, is_forbidden);
  std::erase_if(report.tracking->by_net, is_forbidden);
}

void commands::AnswerReportRequest(SessionCall& call) {
  const std::optional<ReportRequest> request = ParseReportRequest(call.args);
  if (!request) return call.reply.Error(kNotUpgradedError);
  GatherFromShards(call.node, *request,
                   [answer = call.session.Defer(), self = call.node.topology()->self](
                       const KeyReport& report) { answer(PeerAnswerOf(self, report.Encode())); });
}

}  // namespace server
