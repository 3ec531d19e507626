#include "server/info/info.h"

#include <memory>
#include <string_view>
#include <utility>

#include "server/commands/observing/info_selection.h"
#include "server/info/info_compression.h"
#include "server/info/info_parts.h"
#include "server/info/info_tiering.h"
#include "server/info/shard_info.h"
#include "server/shard/gather_reports.h"
#include "server/shard/shard.h"

namespace server {
namespace {

struct SectionRow {
  std::string_view name;
  std::string (*format)(const InfoParts& parts);
  bool by_default = true;
};

constexpr SectionRow kSections[] = {
    {"server", ServerSection},
    {"clients", ClientsSection},
    {"memory", MemorySection},
    {"compression", CompressionSection},
    {"tiering", TieringSection},
    {"persistence", PersistenceSection},
    {"stats", StatsSection},
    {"replication", ReplicationSection},
    {"threads", ThreadsSection, false},
    {"cpu", CpuSection},
    {"modules", ModulesSection},
    {"commandstats", CommandstatsSection, false},
    {"userstats", UserstatsSection, false},
    {"errorstats", ErrorstatsSection},
    {"latencystats", LatencystatsSection, false},
    {"cluster", ClusterSection},
    {"health", HealthSection},
    {"transactions", TransactionsSection},
    {"keyspace", KeyspaceSection},
};

std::string InfoText(const std::vector<std::string>& sections, const InfoParts& parts) {
  std::string text;
  for (const SectionRow& row : kSections) {
    if (!SelectsSection(sections, row.name, row.by_default)) continue;
    const std::string section = row.format(parts);
    if (!text.empty() && !section.empty()) text += "\r\n";
    text += section;
  }
  return text;
}

HomeInfo DescribeHome(const NodeStatus& node, const StatsSampler& sampler) {
  HomeInfo home{.sampled = sampler.Read(),
                .peers = node.PeerHealth(),
                .rebalance = node.Rebalance(),
                .replication = node.Replication()};
  getrusage(RUSAGE_THREAD, &home.thread_usage);
  return home;
}

void FinishInfo(const std::shared_ptr<InfoParts>& parts, const std::vector<std::string>& sections,
                const std::function<void(std::string)>& done) {
  const auto answer = [parts, sections, done] { done(InfoText(sections, *parts)); };
  if (!parts->sees_one_redis() || !SelectsSection(sections, "keyspace", /*by_default=*/true))
    return answer();
  AskLeadersForDatabases(parts, answer);
}

}  // namespace

bool InfoParts::sees_one_redis() const {
  return caller.settings().one_redis() && !client.redis_cluster;
}

bool InfoParts::sees_cluster() const {
  return caller.settings().cluster_enabled && !sees_one_redis();
}

void GatherInfo(Shard& caller, const NodeStatus& node, const StatsSampler& sampler, InfoQuery query,
                std::function<void(std::string text)> done) {
  const auto parts = std::make_shared<InfoParts>(
      InfoParts{caller, query.client, query.hides_sizes, query.only_user});
  const auto describe = [parts, &node, &sampler](Shard& shard) {
    // The caller reads `home` only after this shard's reply has arrived.
    if (shard.index() == 0) parts->home = DescribeHome(node, sampler);
    return InfoOf(shard,
                  /*led_keys_only=*/parts->client.redis_cluster || !shard.settings().one_redis());
  };
  const auto finish = [parts, &node, sections = std::move(query.sections),
                       done = std::move(done)](std::vector<ShardInfo> shards) {
    parts->node = node.Summary();
    for (ShardInfo& shard : shards) parts->databases.merge(shard.databases);
    parts->shards = std::move(shards);
    FinishInfo(parts, sections, done);
  };
  // Memory is measured first, so that it does not include the shards' reports.
  GatherMemory(caller, sampler, [parts, describe, finish](const MemoryReport& memory) {
    parts->memory = memory;
    GatherReports<ShardInfo>(parts->caller, describe, finish);
  });
}

}  // namespace server
