// The keyspace section of INFO. In the view as one Redis it covers the whole cluster.
#include <memory>
#include <set>
#include <utility>

#include "base/parse_number.h"
#include "server/api/scatter.h"
#include "server/call/peer_commands.h"
#include "server/cluster/membership/text_lines.h"
#include "server/info/info_parts.h"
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

// Asks all leaders under one map, so that each key counts once.
class LeaderQuestions final : public Scatter<> {
 public:
  explicit LeaderQuestions(const std::shared_ptr<InfoParts>& parts)
      : Scatter(parts->caller.services(), {.timeout_ms = 1000}),
        shard_(parts->caller),
        parts_(parts) {}

  void EndIfOwnCountsServe() {
    const bool has_moved = restarts() || version_ != shard_.state().partition_map.version();
    if (!has_moved && needed_.empty()) Answer({});
  }

 private:
  std::vector<uint32_t> Begin() override {
    const std::shared_ptr<InfoParts> parts = parts_.lock();
    const auto is_empty = [this](const auto& each) { return map().SlotsOf(each.first).empty(); };
    std::erase_if(known_, is_empty);
    std::erase_if(parts->databases, is_empty);
    std::vector<uint32_t> asked;
    for (uint32_t id = 0; id < map().partitions(); ++id) {
      if (map().SlotsOf(id).empty()) continue;
      const bool lacks_counts = parts->databases.try_emplace(id, known_[id]).second;
      if (!IsWorthAsking(shard_.state(), id) || shard_.scripts().runs_session_command()) continue;
      asked.push_back(id);
      if (lacks_counts || map().MoveOf(id) != nullptr) needed_.insert(id);
    }
    return asked;
  }
  Deferred Ask(const Step& step) override {
    return Wrap(step, CallOf(commands::kDatabasesInfo, {&commands::kDatabasesInfo.name, 1}, 0, 2));
  }
  Next Take(const Step& step, std::string reply) override {
    needed_.erase(step.partition);
    known_[step.partition] = resp::BulkOf(reply).value_or("");
    if (const auto parts = parts_.lock()) parts->databases[step.partition] = known_[step.partition];
    return std::nullopt;
  }
  void OnFailure(Outcome) override {}
  void EndRound() override { Answer({}); }
  bool IsCancelled() const override { return parts_.expired(); }

  Shard& shard_;
  const std::weak_ptr<InfoParts> parts_;
  const uint64_t version_ = map().version();
  std::map<uint32_t, std::string>& known_ = shard_.health().remote_databases();
  std::set<uint32_t> needed_;  // Unanswered partitions for which this node lacks current counts.
};

}  // namespace

// A follower's own counts lack the client's last writes. They serve if the leader is slow to
// answer, because INFO must work during an election. Without a replica, the last answer serves.
void AskLeadersForDatabases(const std::shared_ptr<InfoParts>& parts, std::function<void()> done) {
  constexpr int64_t kTimeoutWithCountsMs = 100;
  const auto questions = std::make_shared<LeaderQuestions>(parts);
  ShardLoop& loop = parts->caller.loop();
  questions->Run([done = std::move(done)](const Outcome&) { done(); });
  if (!questions->ended())
    loop.After(kTimeoutWithCountsMs, [questions] { questions->EndIfOwnCountsServe(); });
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
