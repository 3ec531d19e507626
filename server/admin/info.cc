#include "server/admin/info.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "base/parse_number.h"
#include "server/admin/info_parts.h"
#include "server/admin/shard_info.h"
#include "server/call/peer_commands.h"
#include "server/cluster/text_lines.h"
#include "server/commands/keys/whole_keyspace.h"
#include "server/commands/observing/info_selection.h"
#include "server/commands/roles/roles.h"
#include "server/partition/partition_call.h"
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
    {"persistence", PersistenceSection},
    {"stats", StatsSection},
    {"replication", ReplicationSection},
    {"cpu", CpuSection},
    {"modules", ModulesSection},
    {"commandstats", CommandstatsSection, false},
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

std::map<int, DatabaseInfo> SumDatabases(const std::vector<ShardInfo>& shards) {
  std::map<int, DatabaseInfo> sums;
  for (const ShardInfo& shard : shards) {
    for (const auto& [index, database] : shard.databases) {
      sums[index].keys += database.keys;
      sums[index].expires += database.expires;
      sums[index].ttl_sum_ms += database.ttl_sum_ms;
    }
  }
  return sums;
}

// Parses the lines of commands::DescribeDatabases, which another node has sent.
std::map<int, DatabaseInfo> ParseDatabases(std::string_view lines) {
  std::map<int, DatabaseInfo> databases;
  ForEachLine(lines, [&](std::string_view name, std::string_view counts) {
    if (!name.starts_with("db")) return;
    DatabaseInfo& database = databases[base::ParseNumber<int>(name.substr(2)).value_or(0)];
    int field = 0;
    ForEachPart(counts, ',', [&](std::string_view part) {
      const uint64_t number = base::ParseNumber<uint64_t>(part).value_or(0);
      (field == 0 ? database.keys : field == 1 ? database.expires : database.ttl_sum_ms) += number;
      ++field;
    });
  });
  return databases;
}

// A follower's own counts lack the client's last writes. They serve if the leader is slow to
// answer, because INFO must work during an election. `done` gets the lines of DescribeDatabases.
void AskLeaderForDatabases(Shard& shard, std::function<void(std::optional<std::string>)> done) {
  constexpr int64_t kTimeoutMs = 100;
  const auto once = std::make_shared<decltype(done)>(std::move(done));
  const auto on_reply = [once](const std::string& reply) {
    std::optional<std::string> lines;
    if (reply.starts_with('$')) lines = reply.substr(reply.find('\n') + 1);
    if (*once) std::exchange(*once, nullptr)(std::move(lines));
  };
  const std::string_view args[] = {commands::kDatabasesInfo.name};
  Deferred question = DeferredOf(CallOf(commands::kDatabasesInfo, args, 0, 2), /*slot=*/0);
  question.answer = ReplyTo(on_reply);
  shard.services().partitions.Submit(0, std::move(question));
  shard.loop().After(kTimeoutMs, [on_reply] { on_reply(""); });
}

void FinishInfo(const std::shared_ptr<InfoParts>& parts, const InfoRequest& request) {
  Shard& caller = parts->caller;
  const bool asks_leader = parts->sees_one_redis() && caller.state().partitions() == 1 &&
                           SelectsSection(request.sections, "keyspace", /*by_default=*/true) &&
                           !caller.state().Leads(0) && !caller.scripts().runs_session_command() &&
                           commands::ReplicaSetFor(caller.services(), {}).master_is_up;
  if (!asks_leader) return request.done(InfoText(request.sections, *parts));
  AskLeaderForDatabases(caller, [parts, request](const std::optional<std::string>& lines) {
    if (lines) parts->databases = ParseDatabases(*lines);
    request.done(InfoText(request.sections, *parts));
  });
}

}  // namespace

bool InfoParts::sees_one_redis() const {
  return caller.settings().one_redis() && !client.redis_cluster;
}

bool InfoParts::sees_cluster() const {
  return caller.settings().cluster_enabled && !sees_one_redis();
}

void GatherInfo(Shard& caller, const NodeStatus& node, const StatsSampler& sampler,
                InfoRequest request) {
  const auto parts = std::make_shared<InfoParts>(InfoParts{caller, request.client});
  const auto describe = [parts, &node, &sampler](Shard& shard) {
    // The caller reads `home` only after this shard's reply has arrived.
    if (shard.index() == 0) parts->home = DescribeHome(node, sampler);
    return InfoOf(shard,
                  /*led_keys_only=*/parts->client.redis_cluster || !shard.settings().one_redis());
  };
  const auto finish = [parts, &node, request = std::move(request)](std::vector<ShardInfo> shards) {
    parts->node = node.Summary();
    parts->databases = SumDatabases(shards);
    parts->shards = std::move(shards);
    FinishInfo(parts, request);
  };
  // Memory is measured first, so that it does not include the shards' reports.
  GatherMemory(caller, sampler, [parts, describe, finish](const MemoryReport& memory) {
    parts->memory = memory;
    GatherReports<ShardInfo>(parts->caller, describe, finish);
  });
}

}  // namespace server
