// INFO: all shards together, in Redis's sections and field names, for the tools that read them.
#include <algorithm>
#include <utility>

#include "server/admin/info_parts.h"
#include "server/admin/info_section.h"
#include "server/call/peer_commands.h"
#include "server/cluster/text_lines.h"
#include "server/commands/keys/databases.h"
#include "server/commands/standalone/roles.h"
#include "server/partition/partition_call.h"
#include "server/shard/script_host.h"

namespace server {
namespace {

std::string DescribePeer(const PeerStatus& peer) {
  return "id=" + peer.name + ",addr=" + peer.host + ":" + std::to_string(peer.bus_port) +
         ",state=" + std::string(StateWordOf(peer)) + ",phi=" + TwoDecimals(peer.phi) +
         ",silent_ms=" + std::to_string(peer.silent_ms) +
         ",suspicions=" + std::to_string(peer.suspicions) +
         ",link=" + (peer.link_up ? "up" : "down") +
         ",breaker=" + std::string(WordOf(peer.breaker)) +
         ",breaker_opened=" + std::to_string(peer.breaker_opened);
}

bool IsAsked(const std::vector<std::string>& sections, std::string_view name, bool by_default) {
  if (sections.empty()) return by_default;
  return std::ranges::any_of(sections, [&](const std::string& section) {
    return section == name || section == "all" || section == "everything" ||
           (section == "default" && by_default);
  });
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
  question.answer = on_reply;
  shard.services().partitions.Submit(0, std::move(question));
  shard.loop().After(kTimeoutMs, [on_reply] { on_reply(""); });
}

}  // namespace

void Node::InfoParts::AddDatabase(std::string_view name, std::string_view counts) {
  if (!name.starts_with("db")) return;
  DatabaseCount& count = databases[ParseNumber<int>(name.substr(2)).value_or(0)];
  int field = 0;
  ForEachPart(counts, ',', [&](std::string_view part) {
    const uint64_t number = ParseNumber<uint64_t>(part).value_or(0);
    (field == 0 ? count.keys : field == 1 ? count.expires : count.ttl_weighted) += number;
    ++field;
  });
}

static InfoReport DescribeShard(const Node& node, Shard& shard) {
  InfoReport report;
  std::string& out = report.counters;
  for (const auto& stat : shard.command_stats().observations().command_times.all())
    report.commands.push_back(*stat);
  uint64_t checkpoint_failed = 0;
  uint64_t loaded = 0;
  uint64_t changed = 0;
  uint64_t to_load = 0;
  uint64_t leading = 0;
  uint64_t hosted = 0;
  uint64_t blocked = 0;
  uint64_t with_timeout = 0;
  uint64_t expiring = 0;
  Checkpointer::Progress saved;
  uint64_t tracking = 0;
  shard.clients().ForEach([&](const Session& session) {
    report.largest_input_bytes =
        std::max(report.largest_input_bytes, session.activity().input_bytes);
    report.largest_output_bytes =
        std::max(report.largest_output_bytes, session.activity().output_bytes);
    if (session.tracking.tracker) {
      ++tracking;
      const std::vector<std::string>& prefixes = session.tracking.tracker->prefixes;
      report.tracked_prefixes.insert(prefixes.begin(), prefixes.end());
    }
    const bool waits = session.key_wait && session.last_command->session != nullptr;
    if (waits || session.activity().postponed) ++blocked;  // WAIT, CLIENT PAUSE
  });
  for (const auto& host : shard.hosts().all()) {
    blocked += host->deferred().blocked_clients();
    with_timeout += host->deferred().blocked_with_timeout();
    if (!HasSlots(*host)) continue;
    ++hosted;
    checkpoint_failed += host->checkpoints().failed() ? 1 : 0;
    changed += host->partition().keyspace().changes();
    loaded += host->loader().loaded_keys();
    to_load += host->loader().keys_to_load();
    const Checkpointer::Progress progress = host->checkpoints().progress();
    saved.keys += progress.keys;
    saved.total += progress.total;
    leading += host->partition().serving() ? 1 : 0;
    // As DBSIZE: who adds up the nodes of a cluster counts each key once.
    if (shard.settings().appears_as_cluster() && !host->partition().serving()) continue;
    const storage::Keyspace& keyspace = host->partition().keyspace();
    out += commands::DescribeDatabases(keyspace, shard.state().time.wall_ms);
    for (int index = 0; index < keyspace.databases_in_use(); ++index) {
      expiring += keyspace.database(index).expiring_size();
    }
  }
  const auto add = [&out](std::string_view name, uint64_t value) {
    out += std::string(name) + "=" + std::to_string(value) + "\n";
  };
  add("checkpoint_failed", checkpoint_failed);
  add("log_full", shard.log().full() ? 1 : 0);
  add("loaded", loaded);
  add("to_load", to_load);
  add("leading", leading);
  add("hosted", hosted);
  add("clients", shard.stats().connections.get());
  add("blocked_clients", blocked);
  add("blocked_with_timeout", with_timeout);
  add("saved_keys", saved.keys);
  add("keys_to_save", saved.total);
  add("expiring", expiring);
  add("stale", static_cast<uint64_t>(shard.maintenance().expiry().stale_share() *
                                     static_cast<double>(expiring)));
  add("tracking_clients", tracking);
  add("tracking_keys", shard.tracking().keys().keys());
  add("tracking_items", shard.tracking().keys().items());
  add("received", shard.stats().connections_received.get());
  add("rejected", shard.stats().connections_rejected.get());
  add("commands", shard.stats().commands.get());
  add("input", shard.stats().input_bytes.get());
  add("output", shard.stats().output_bytes.get());
  add("reads", shard.stats().reads.get());
  add("writes", shard.stats().writes.get());
  add("peer_input", shard.stats().peer_input_bytes.get());
  add("peer_output", shard.stats().peer_output_bytes.get());
  for (const LinkStatus& link : shard.peers().Status()) {
    add("peer_links", 1);
    add("peer_queued", link.queued_bytes);
  }
  if (const scripting::Engine* engine = shard.scripts().started_engine()) {
    add("script_lua", engine->memory_bytes());
    add("function_lua", engine->functions().memory_bytes());
  }
  add("errors", shard.stats().errors.get());
  add("expired", shard.stats().expired_keys.get());
  add("evicted", shard.stats().evicted_keys.get());
  add("evicted_clients", shard.stats().evicted_clients.get());
  add("expiry_ms", shard.stats().expiry_ns.get() / 1'000'000);
  add("expiry_cut_short", shard.stats().expiry_cut_short.get());
  add("hits", shard.stats().keyspace_hits.get());
  add("misses", shard.stats().keyspace_misses.get());
  add("moved", shard.stats().moved.get());
  add("log_writes", shard.stats().log_writes.get());
  add("log_size", shard.log().bytes());
  add("log_size_before", shard.log().base_bytes());
  add("log_syncs", shard.log().writer().syncs() ? 1 : 0);
  add("checkpoints", shard.stats().checkpoints.get());
  add("checkpoint_failures", shard.stats().checkpoint_failures.get());
  add("changed", changed);
  add("verify_passes", shard.stats().verify_passes.get());
  add("verify_ranges", shard.stats().verify_ranges.get());
  add("verify_mismatches", shard.stats().verify_mismatches.get());
  add("verify_silent", shard.stats().verify_silent.get());
  for (const auto& [code, count] : shard.command_stats().observations().errors) {
    out += "errorstat_" + code + "=" + std::to_string(count) + "\n";
  }
  if (shard.index() != 0) return report;
  out += node.DescribeForInfo();
  const std::vector<PeerStatus> peers = node.PeerHealth();
  add("peers_suspected",
      static_cast<uint64_t>(std::count_if(peers.begin(), peers.end(),
                                          [](const PeerStatus& peer) { return peer.suspected; })));
  for (const auto& [name, value] : node.RebalanceStatus()) out += name + "=" + value + "\n";
  for (const PeerStatus& peer : peers) out += "peer=" + DescribePeer(peer) + "\n";
  return report;
}

void Node::Info(Shard& asker, std::vector<std::string> sections, const ClientRoute& client,
                std::function<void(std::string)> answer) {
  Memory(asker,
         [this, &asker, sections = std::move(sections), client, answer = std::move(answer)](
             const MemoryReport& memory) { InfoWith(asker, sections, client, memory, answer); });
}

void Node::InfoWith(Shard& asker, const std::vector<std::string>& sections,
                    const ClientRoute& client, const MemoryReport& memory,
                    const std::function<void(std::string)>& answer) {
  // Each shard fills in its own; the messages that come back make it visible here.
  auto reports = std::make_shared<std::vector<InfoReport>>(shards_.size());
  OnEveryShard(
      asker,
      [this, reports](Shard& shard) {
        shard.health().PublishStats();  // What is shown includes the client's last command.
        InfoReport& own = (*reports)[static_cast<size_t>(shard.index())];
        own = DescribeShard(*this, shard);
        return own.counters;
      },
      [this, &asker, reports, sections, client, memory, answer](const std::string& joined) {
        InfoParts parts;
        parts.memory = memory;
        parts.client = client;
        ForEachLine(joined, [&](std::string_view key, std::string_view value) {
          if (key == "peer") return parts.peers.emplace_back(value), void();
          if (key.starts_with("rebalance_"))
            return parts.rebalance.emplace_back(key, value), void();
          if (key.starts_with("db")) return parts.AddDatabase(key, value);
          auto& sums = key.starts_with("errorstat_") ? parts.errors : parts.sums;
          sums[std::string(key)] += ParseNumber<uint64_t>(value).value_or(0);
        });
        for (InfoReport& own : *reports) {
          parts.commands.push_back(std::move(own.commands));
          parts.tracked_prefixes.merge(own.tracked_prefixes);
          parts.largest_input_bytes = std::max(parts.largest_input_bytes, own.largest_input_bytes);
          parts.largest_output_bytes =
              std::max(parts.largest_output_bytes, own.largest_output_bytes);
        }
        FinishInfo(asker, sections, std::move(parts), answer);
      });
}

void Node::FinishInfo(Shard& asker, const std::vector<std::string>& sections, InfoParts parts,
                      const std::function<void(std::string)>& answer) const {
  const bool asks_leader = standalone() && IsAsked(sections, "keyspace", /*by_default=*/true) &&
                           !asker.state().Leads(0) &&
                           commands::ReplicaSetFor(asker.services(), {}).master_is_up;
  if (!asks_leader) return answer(InfoText(asker, sections, parts));
  AskLeaderForDatabases(asker, [this, &asker, sections, parts = std::move(parts),
                                answer](const std::optional<std::string>& lines) mutable {
    if (lines) {
      parts.databases.clear();
      ForEachLine(*lines, std::bind_front(&InfoParts::AddDatabase, &parts));
    }
    answer(InfoText(asker, sections, parts));
  });
}

std::string Node::InfoText(Shard& asker, const std::vector<std::string>& wanted,
                           InfoParts& parts) const {
  const Settings& settings = asker.settings();
  auto& sums = parts.sums;
  const auto asked = [&](std::string_view name, bool by_default = true) {
    return IsAsked(wanted, name, by_default);
  };
  std::string text;
  const auto append_text = [&](const std::string& section) {
    if (!text.empty()) text += "\r\n";
    text += section;
  };
  const auto append = [&](const InfoSection& section) { append_text(section.text()); };
  if (asked("server")) append_text(ServerSection(asker));
  if (asked("clients")) append_text(ClientsSection(parts));
  if (asked("memory")) append_text(MemorySection(parts, settings));
  if (asked("persistence")) append_text(PersistenceSection(asker, parts));
  if (asked("stats")) append_text(StatsSection(parts));
  if (asked("replication")) append_text(ReplicationSection(asker, parts));
  if (asked("cpu")) append_text(CpuSection(parts));
  if (asked("modules")) append(InfoSection("Modules"));
  if (asked("commandstats", /*by_default=*/false)) append_text(CommandStats(parts.commands));
  if (asked("errorstats")) {
    InfoSection section("Errorstats");
    for (const auto& [name, count] : parts.errors) {
      section.Add(name, "count=" + std::to_string(count));
    }
    append(section);
  }
  if (asked("latencystats", /*by_default=*/false) && settings.latency_tracking) {
    append_text(LatencyStats(parts.commands, settings.latency_tracking_info_percentiles));
  }
  if (asked("cluster")) {
    InfoSection section("Cluster");
    section.Add("cluster_enabled", settings.appears_as_cluster() ? 1 : 0);
    for (const auto& [name, value] : parts.rebalance) section.Add(name, value);
    section.Add("verify_passes", sums["verify_passes"]);
    section.Add("verify_ranges_checked", sums["verify_ranges"]);
    section.Add("verify_mismatches", sums["verify_mismatches"]);
    section.Add("verify_silent_replicas", sums["verify_silent"]);
    append(section);
  }
  if (settings.cluster_enabled && asked("health")) {
    InfoSection section("Health");
    section.Add("peers", parts.peers.size());
    section.Add("peers_suspected", sums["peers_suspected"]);
    for (size_t i = 0; i < parts.peers.size(); ++i) {
      section.Add("peer" + std::to_string(i), parts.peers[i]);
    }
    append(section);
  }
  if (asked("keyspace")) {
    InfoSection section("Keyspace");
    for (const auto& [index, count] : parts.databases) {
      const uint64_t ttl = count.expires == 0 ? 0 : count.ttl_weighted / count.expires;
      section.Add("db" + std::to_string(index), "keys=" + std::to_string(count.keys) +
                                                    ",expires=" + std::to_string(count.expires) +
                                                    ",avg_ttl=" + std::to_string(ttl));
    }
    append(section);
  }
  return text;
}

}  // namespace server
