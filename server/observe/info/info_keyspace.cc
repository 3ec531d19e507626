// The keyspace section of INFO. In the view as one Redis it covers the whole cluster.
#include <memory>
#include <set>
#include <utility>

#include "base/parse_number.h"
#include "server/api/rerouting.h"
#include "server/call/peer_commands.h"
#include "server/cluster/membership/text_lines.h"
#include "server/observe/info/info_parts.h"
#include "server/partition/execution/partition_call.h"
#include "server/shard/shard.h"

namespace server {
namespace {

struct DatabaseInfo {
  uint64_t keys = 0;
  uint64_t expires = 0;
  uint64_t ttl_sum_ms = 0;
  uint64_t expiring_hashes = 0;  // Those with deadlines of fields.
};

// Adds the lines of commands::DescribeDatabases.
void AddDatabases(std::string_view lines, std::map<int, DatabaseInfo>& databases) {
  ForEachLine(lines, [&](std::string_view name, std::string_view counts) {
    const auto of = [&](std::string_view prefix) -> DatabaseInfo& {
      return databases[base::ParseNumber<int>(name.substr(prefix.size())).value_or(0)];
    };
    if (name.starts_with("hashes"))
      of("hashes").expiring_hashes += base::ParseNumber<uint64_t>(counts).value_or(0);
    if (!name.starts_with("db")) return;
    DatabaseInfo& database = of("db");
    int field = 0;
    ForEachPart(counts, ',', [&](std::string_view part) {
      const uint64_t number = base::ParseNumber<uint64_t>(part).value_or(0);
      (field == 0 ? database.keys : field == 1 ? database.expires : database.ttl_sum_ms) += number;
      ++field;
    });
  });
}

// Once slots move, this node's own counts may be of another epoch than those of the other leaders.
bool IsWorthAsking(const ShardState& state, uint32_t partition) {
  const PartitionPlacement* placement = state.PlacementOf(partition);
  if (placement == nullptr) return false;
  if (state.Leads(partition)) return state.partition_map.last_epoch() != 0;
  const ClusterNode* leader = state.topology->Find(placement->leader);
  return leader != nullptr && leader->connected && !leader->suspected;
}

struct LeaderQuestions {
  void Finish() {
    if (done) std::exchange(done, nullptr)();
  }

  std::weak_ptr<InfoParts> parts;
  std::set<uint32_t> unanswered;
  std::set<uint32_t> without_counts;  // Of this node, or only outdated ones.
  std::function<void()> done;         // Null once it was called.
};

// Asks all leaders under one map, so that each key counts once.
void AskForDatabases(Shard& shard, const std::shared_ptr<LeaderQuestions>& questions,
                     const OnOutcome& answer) {
  const std::shared_ptr<InfoParts> parts = questions->parts.lock();
  if (!parts || !questions->done) return;
  const discovery::PartitionMap& map = shard.state().partition_map;
  std::map<uint32_t, std::string>& known = shard.health().remote_databases();
  const auto is_empty = [&map](const auto& each) { return map.SlotsOf(each.first).empty(); };
  std::erase_if(known, is_empty);
  std::erase_if(parts->databases, is_empty);
  for (uint32_t partition = 0; partition < map.partitions(); ++partition) {
    if (map.SlotsOf(partition).empty()) continue;
    if (parts->databases.try_emplace(partition, known[partition]).second ||
        map.MoveOf(partition) != nullptr)
      questions->without_counts.insert(partition);
    if (IsWorthAsking(shard.state(), partition) && !shard.scripts().runs_session_command())
      questions->unanswered.insert(partition);
  }
  if (questions->unanswered.empty()) return answer({});

  const auto last = std::make_shared<Outcome>();
  const std::string_view args[] = {commands::kDatabasesInfo.name};
  for (const uint32_t partition : std::set(questions->unanswered)) {
    Deferred question = DeferredOf(CallOf(commands::kDatabasesInfo, args, 0, 2), /*slot=*/0);
    question.answer = [&known, questions, partition, last, answer](const Outcome& outcome) {
      if (outcome.reply.starts_with('$')) {
        known[partition] = outcome.reply.substr(outcome.reply.find('\n') + 1);
        if (const auto own = questions->parts.lock()) own->databases[partition] = known[partition];
      }
      if (outcome.status == Outcome::Status::kMisrouted) *last = outcome;
      questions->unanswered.erase(partition);
      if (questions->unanswered.empty()) answer(*last);
    };
    SubmitByMap(shard.services(), partition, std::move(question));
  }
}

}  // namespace

// A follower's own counts lack the client's last writes. They serve if the leader is slow to
// answer, because INFO must work during an election. Without a replica, the last answer serves.
void AskLeadersForDatabases(const std::shared_ptr<InfoParts>& parts, std::function<void()> done) {
  constexpr int64_t kTimeoutMs = 100;
  constexpr int64_t kTimeoutWithoutCountsMs = 1000;
  Shard& shard = parts->caller;
  const auto questions = std::make_shared<LeaderQuestions>();
  questions->parts = parts;
  questions->done = std::move(done);
  const uint64_t version = shard.state().partition_map.version();
  UntilRouted(
      shard.services(),
      [&shard, questions](const OnOutcome& answer) { AskForDatabases(shard, questions, answer); },
      [questions](const Outcome&) { questions->Finish(); });
  if (!questions->done) return;
  shard.loop().After(kTimeoutMs, [&shard, questions, version] {
    const auto has_counts = [&](uint32_t id) { return !questions->without_counts.contains(id); };
    // Without an open question, it waits for the next map.
    if (version == shard.state().partition_map.version() && !questions->unanswered.empty() &&
        std::ranges::all_of(questions->unanswered, has_counts))
      return questions->Finish();
    shard.loop().After(kTimeoutWithoutCountsMs - kTimeoutMs, [questions] { questions->Finish(); });
  });
}

std::string KeyspaceSection(const InfoParts& parts) {
  std::map<int, DatabaseInfo> databases;
  for (const auto& [partition, lines] : parts.databases) AddDatabases(lines, databases);
  InfoSection section("Keyspace");
  for (const auto& [index, count] : databases) {
    const uint64_t ttl = count.expires == 0 ? 0 : count.ttl_sum_ms / count.expires;
    section.Add("db" + std::to_string(index),
                "keys=" + std::to_string(count.keys) + ",expires=" + std::to_string(count.expires) +
                    ",avg_ttl=" + std::to_string(ttl) +
                    ",subexpiry=" + std::to_string(count.expiring_hashes));
  }
  return section.text();
}

}  // namespace server
