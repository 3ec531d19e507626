// /livez, /readyz and /health.
#include "server/admin/http_server.h"
#include "server/config/version.h"
#include "server/http/json_writer.h"
#include "server/shard/shard.h"

namespace server {
namespace {

void CheckJson(const http::ReadyCheck& check, http::JsonWriter& json) {
  json.Key(check.name).BeginObject();
  json.Key("ok").Bool(check.ok);
  if (check.waived) json.Key("waived").Bool(true);
  json.Key("reason").Text(check.reason);
  json.EndObject();
}

}  // namespace

// The node is alive if every shard answers a message. Disks, peers and leaders do not count,
// because a restart would not repair them.
void HttpServer::Livez(const http::Request&, Answer answer) {
  probes_.AskShards(ReportKind::kAlive, [answer = std::move(answer)](const Reports& reports) {
    std::string silent;
    for (size_t i = 0; i < reports.size(); ++i) {
      if (!reports[i]) silent += " " + std::to_string(i);
    }
    answer(silent.empty() ? http::TextResponse(200, "ok")
                          : http::TextResponse(503, "loops that do not answer:" + silent));
  });
}

void HttpServer::Readyz(const http::Request&, Answer answer) {
  probes_.AskShards(ReportKind::kPartitions,
                    [this, answer = std::move(answer)](const Reports& reports) {
                      const http::ReadyVerdict verdict = probes_.Judge(probes_.FactsOf(reports));
                      http::Response response = http::TextResponse(verdict.ready ? 200 : 503, "");
                      response.body = ReadyText(verdict);
                      answer(std::move(response));
                    });
}

void HttpServer::Health(const http::Request&, Answer answer) {
  probes_.AskShards(ReportKind::kPartitions,
                    [this, answer = std::move(answer)](const Reports& reports) {
                      const http::ReadyFacts facts = probes_.FactsOf(reports);
                      const http::ReadyVerdict verdict = probes_.Judge(facts);
                      size_t leading = 0;
                      for (const auto& report : reports) {
                        if (!report) continue;
                        for (const PartitionReport& partition : report->partitions) {
                          if (partition.serving && !partition.control) ++leading;
                        }
                      }
                      const NodeSummary node = node_.Summary();
                      http::JsonWriter json;
                      json.BeginObject();
                      json.Key("status").Text(verdict.ready ? "ready" : "unready");
                      json.Key("node").Text(node.id);
                      json.Key("version").Text(kVersion);
                      json.Key("uptime_seconds").Number(node.uptime_s);
                      json.Key("partitions").BeginObject();
                      json.Key("here").Number(static_cast<int64_t>(facts.partitions));
                      json.Key("leading").Number(static_cast<int64_t>(leading));
                      json.EndObject();
                      if (facts.clustered) {
                        json.Key("nodes").BeginObject();
                        json.Key("expected").Number(static_cast<int64_t>(facts.expected_count));
                        json.Key("connected").Number(static_cast<int64_t>(facts.connected.size()));
                        json.EndObject();
                      }
                      json.Key("checks").BeginObject();
                      for (const http::ReadyCheck& check : verdict.checks) CheckJson(check, json);
                      json.EndObject().EndObject();
                      answer({.status = verdict.ready ? 200 : 503,
                              .headers = {{"Content-Type", "application/json"}},
                              .body = json.text() + "\n"});
                    });
}

}  // namespace server
