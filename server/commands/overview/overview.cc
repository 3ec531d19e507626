#include "server/commands/overview/overview.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "server/call/access.h"
#include "server/call/replies.h"
#include "server/commands/docs/command_doc.h"
#include "server/commands/file_records.h"
#include "server/commands/observing/memory.h"
#include "server/commands/overview/ask_nodes.h"
#include "server/commands/overview/map_reply.h"
#include "server/commands/overview/status_reply.h"
#include "server/commands/overview/timeline.h"
#include "server/commands/overview/wording.h"
#include "server/platform/config/setting_table.h"
#include "server/platform/config/settings.h"

namespace server {
namespace overview {
namespace {

// All nodes have recorded an interval this long after its end, if their clocks agree.
constexpr uint64_t kSampleSettlesMs = 1000;

// Returns nullopt after an error reply.
std::optional<uint64_t> ParseOptionValue(SessionCall& call, const std::string& name,
                                         std::string_view text, uint64_t max) {
  const std::optional<uint64_t> value = base::ParseNumber<uint64_t>(text);
  if (value && *value <= max) return value;
  return call.reply.Fail("ERR " + name + " must be an integer from 0 to " + std::to_string(max));
}

// Reads the only option of a subcommand. Returns nullopt after an error reply.
std::optional<uint64_t> ParseOption(SessionCall& call, const std::string& name, uint64_t usual,
                                    uint64_t max) {
  if (call.args.size() == 2) return usual;
  if (call.args.size() != 4 || !base::EqualsIgnoreCase(call.args[2], base::ToLower(name))) {
    ReplySubcommandSyntaxError(call);
    return std::nullopt;
  }
  return ParseOptionValue(call, name, call.args[3], max);
}

// Describes a single server as a cluster of one node with one partition.
TopologyPtr TopologyFor(const Services& services, const std::string& local_host) {
  if (services.topology()->cluster_enabled) return services.topology();
  auto topology = std::make_shared<Topology>();
  topology->self = services.topology()->self;
  ClusterNode& node = topology->nodes.emplace_back();
  node.id = topology->self;
  node.name = "localhost";
  node.host = local_host.empty() ? "localhost" : local_host;
  node.port = static_cast<int>(services.settings().port);
  node.tls_port = static_cast<int>(services.settings().tls_port);
  node.connected = true;
  topology->partitions.push_back({.leader = node.id, .replicas = {node.id}});
  return topology;
}

std::string LocalHostOf(const SessionCall& call) {
  const ClientOrigin& origin = call.session.origin;
  return origin.unix_socket || origin.local_address.empty() ? "" : origin.LocalHost();
}

// The answers of the members, and the names of the members that gave none.
template <typename Part>
struct Gathered {
  struct Answer {
    std::string node;
    bool is_own = false;
    Part part;
  };
  std::vector<Answer> answers;
  std::vector<std::string> missing;

  // Returns false if no member has this name.
  bool KeepOnly(const std::string& node) {
    std::erase_if(answers, [&](const Answer& answer) { return answer.node != node; });
    std::erase_if(missing, [&](const std::string& name) { return name != node; });
    return !answers.empty() || !missing.empty();
  }

  void WriteMissing(MapReply& map) const {
    resp::Writer& out = map.Key("missing-nodes");
    out.Array(missing.size());
    for (const std::string& name : missing) out.Bulk(name);
  }
};

template <typename Part, typename Write>
void ReplyFromNodes(SessionCall& call, const Question& question, Write write) {
  AskNodes(
      call.node, question,
      [&services = call.node, host = LocalHostOf(call), version = call.reply.version(),
       answer = call.session.Defer(), write](Answers answers) {
        const TopologyPtr topology = TopologyFor(services, host);
        Gathered<Part> all;
        for (const ClusterNode& node : topology->nodes) {
          if (std::optional<Part> part = Unpack<Part>(answers[node.id])) {
            all.answers.push_back({DisplayName(node), node.id == topology->self, std::move(*part)});
          } else {
            all.missing.push_back(DisplayName(node));
          }
        }
        std::string reply;
        resp::Writer out(reply, version);
        write(all, out);
        answer(std::move(reply));
      });
}

void WriteHistory(const Gathered<std::vector<Sample>>& all, uint64_t now_ms, resp::Writer& out) {
  std::map<uint64_t, Sample> sums;
  for (const auto& answer : all.answers) {
    for (const Sample& sample : answer.part) {
      const uint64_t settled_ms = sample.time_ms + kSampleSettlesMs;
      if (settled_ms <= now_ms && settled_ms + kSamplesMax * kSampleMs > now_ms)
        AddSample(sample, sums[sample.time_ms]);
    }
  }
  MapReply history(out);
  history.Number("interval-ms", kSampleMs);
  history.Number("time-ms", now_ms);
  history.Number("nodes", all.answers.size() + all.missing.size());
  all.WriteMissing(history);
  history.Key("samples").Array(sums.size());
  for (const auto& [time_ms, sum] : sums) {
    MapReply map(out);
    map.Number("time-ms", time_ms);
    map.Number("nodes", sum.nodes);
    map.Number("commands", sum.commands);
    map.Number("hits", sum.hits);
    map.Number("misses", sum.misses);
    map.Number("evictions", sum.evictions);
    map.Number("p50-ns", LatencyNsOf(sum, 0.5));
    map.Number("p99-ns", LatencyNsOf(sum, 0.99));
    map.Number("memory-bytes", sum.memory_bytes);
    map.Number("data-bytes", sum.data_bytes);
    map.NumberIfSet("data-limit-bytes", sum.data_limit_bytes);
    map.Number("clients", sum.clients);
  }
}

void WriteEvents(const Gathered<NodeEventList>& all, size_t count, resp::Writer& out) {
  NodeEventList own;
  std::vector<NodeEventList> others;
  for (const auto& answer : all.answers)
    (answer.is_own ? own : others.emplace_back()) = answer.part;
  for (const auto& answer : all.answers) {
    own.events.push_back({answer.part.started_ms, "started", false,
                          "Node " + answer.node + " started.", answer.node});
  }
  std::vector<Event> events = JoinEvents(own, others);
  if (events.size() > count) events.resize(count);
  out.Array(events.size());
  for (const Event& event : events) {
    MapReply map(out);
    map.Number("time-ms", event.time_ms);
    map.Text("kind", event.kind);
    map.Text("severity", event.warning ? "warning" : "info");
    map.Text("text", event.text);
    map.TextIfSet("node", event.node);
  }
}

void WriteSlowLog(const Gathered<std::vector<SlowCommand>>& all, size_t count, resp::Writer& out) {
  using Entry = std::pair<std::string_view, const SlowCommand*>;
  std::vector<Entry> entries;
  for (const auto& answer : all.answers) {
    for (const SlowCommand& command : answer.part) entries.emplace_back(answer.node, &command);
  }
  std::ranges::stable_sort(entries, std::ranges::greater(),
                           [](const Entry& entry) { return entry.second->time_s; });
  if (entries.size() > count) entries.resize(count);
  MapReply log(out);
  all.WriteMissing(log);
  log.Key("entries").Array(entries.size());
  for (const auto& [node, command] : entries) {
    MapReply map(out);
    map.Text("node", node);
    map.Number("id", command->id);
    map.Number("time-ms", command->time_s * 1000);
    map.Number("duration-us", command->duration_us);
    map.Key("args").Array(command->args.size());
    for (const std::string& arg : command->args) out.Bulk(arg);
    map.Text("client", command->client);
    map.Text("client-name", command->client_name);
  }
}

void WriteClients(const Gathered<ClientLines>& all, size_t count, resp::Writer& out) {
  uint64_t total = 0;
  std::vector<std::pair<std::string_view, std::string_view>> lines;
  for (const auto& answer : all.answers) {
    total += answer.part.total;
    for (const std::string_view line : commands::SplitDocList(answer.part.lines, "\n")) {
      if (lines.size() < count) lines.emplace_back(answer.node, line);
    }
  }
  MapReply list(out);
  all.WriteMissing(list);
  list.Number("total", total);
  list.Key("clients").Array(lines.size());
  for (const auto& [node, line] : lines) {
    MapReply map(out);
    map.Text("node", node);
    for (const std::string_view field : commands::SplitDocList(line)) {
      const size_t equals = field.find('=');
      if (equals != std::string_view::npos)
        map.Text(field.substr(0, equals), field.substr(equals + 1));
    }
  }
}

std::string StatusReply(const Services& services, const std::string& local_host,
                        const Answers& answers, ClusterFacts cluster, bool brief, int version) {
  std::map<raft::NodeId, NodeFacts> reports;
  for (const auto& [node, packed] : answers) {
    if (std::optional<NodeFacts> facts = Unpack<NodeFacts>(packed))
      reports.emplace(node, std::move(*facts));
  }
  const TopologyPtr topology = TopologyFor(services, local_host);
  Status status = StatusOf(*topology, std::move(cluster), std::move(reports));
  status.now_ms = static_cast<uint64_t>(services.wall_ms());
  status.is_cache = services.settings().profile == Profile::kCache;
  if (!status.clustered) status.nodes.front().node.name = status.cluster.own_id;
  std::string reply;
  resp::Writer out(reply, version);
  WriteStatus(status, *topology, services.settings(), brief, out);
  return reply;
}

// Sets a shared definition.
void Record(Services& services, std::string_view name, std::string bytes,
            std::function<void(std::string)> answer) {
  services.config.ChangeDefinitions(
      [change = DefinitionChange{std::string(name), std::move(bytes)}](const DefinitionSet&)
          -> DefinitionChanges { return std::vector<DefinitionChange>{change}; },
      commands::AnswerOkOrError(std::move(answer)));
}

void WriteSharedSettings(const Settings& settings, resp::Writer& out) {
  MapReply map(out);
  for (const Setting& setting : AllSettings()) {
    if (setting.when == When::kShared) map.Text(setting.name, FormatValue(setting, settings));
  }
}

// The users that some node's configuration defines. A single server has none, because it reads its
// users again at each start.
std::vector<std::string> ConfiguredUsers(const Services& services) {
  std::vector<std::string> names;
  if (!services.settings().cluster_enabled) return names;
  const commands::FileRecords records(*services.state.counters.definitions.Get());
  const auto is_configured = [&records](std::string_view entry) {
    return std::ranges::any_of(
        records.nodes, [&](const auto& node) { return records.HasEntry(node.first, entry); });
  };
  for (const auto& [name, user] : services.state.users->all()) {
    if (is_configured(std::string(kUserDefinitions) + name) ||
        (name == acl::kDefaultUser && is_configured(commands::kPasswordEntry)))
      names.push_back(name);
  }
  return names;
}

}  // namespace
}  // namespace overview

void commands::OverviewSetup(SessionCall& call) {
  overview::MapReply map(call.reply);
  overview::WriteSharedSettings(call.node.settings(), map.Key("settings"));
  const std::vector<std::string> names = overview::ConfiguredUsers(call.node);
  map.Key("configured-users").Array(names.size());
  for (const std::string& name : names) call.reply.Bulk(name);
}

void commands::OverviewStatus(SessionCall& call) {
  if (RefuseIfSizesAreHidden(call)) return;
  const bool brief = call.args.size() == 3 && base::EqualsIgnoreCase(call.args[2], "brief");
  if (call.args.size() > 2 && !brief) return ReplySubcommandSyntaxError(call);
  overview::AskNodes(
      call.node, {},
      [&services = call.node, host = overview::LocalHostOf(call), brief,
       version = call.reply.version(), answer = call.session.Defer()](overview::Answers answers) {
        services.overviews->DescribeCluster(
            [&services, host, brief, version, answer,
             answers = std::move(answers)](overview::ClusterFacts cluster) {
              answer(overview::StatusReply(services, host, answers, std::move(cluster), brief,
                                           version));
            });
      });
}

void commands::OverviewHistory(SessionCall& call) {
  if (RefuseIfSizesAreHidden(call)) return;
  if (call.args.size() % 2 != 0) return ReplySubcommandSyntaxError(call);
  std::optional<uint64_t> since_ms;
  std::optional<std::string> node;
  for (size_t i = 2; i < call.args.size(); i += 2) {
    if (!node && base::EqualsIgnoreCase(call.args[i], "node")) {
      node = call.args[i + 1];
    } else if (!since_ms && base::EqualsIgnoreCase(call.args[i], "since")) {
      since_ms = overview::ParseOptionValue(call, "SINCE", call.args[i + 1], INT64_MAX);
      if (!since_ms) return;
    } else {
      return ReplySubcommandSyntaxError(call);
    }
  }
  overview::ReplyFromNodes<std::vector<overview::Sample>>(
      call, {.topic = overview::Question::kHistory, .number = since_ms.value_or(0)},
      [node, now_ms = static_cast<uint64_t>(call.node.wall_ms())](auto& all, resp::Writer& out) {
        if (node && !all.KeepOnly(*node)) return out.Error("ERR No node has this name");
        overview::WriteHistory(all, now_ms, out);
      });
}

void commands::OverviewEvents(SessionCall& call) {
  const auto count = overview::ParseOption(call, "COUNT", 100, overview::kEventsMax);
  if (!count) return;
  overview::ReplyFromNodes<overview::NodeEventList>(
      call, {.topic = overview::Question::kEvents, .number = *count},
      [kept = *count](const auto& all, resp::Writer& out) {
        overview::WriteEvents(all, kept, out);
      });
}

void commands::OverviewSlowLog(SessionCall& call) {
  const std::optional<uint64_t> count = overview::ParseOption(call, "COUNT", 100, 1000);
  if (!count) return;
  overview::ReplyFromNodes<std::vector<overview::SlowCommand>>(
      call, {.topic = overview::Question::kSlowLog, .number = *count},
      [kept = *count](const auto& all, resp::Writer& out) {
        overview::WriteSlowLog(all, kept, out);
      });
}

void commands::OverviewClients(SessionCall& call) {
  const std::optional<uint64_t> count = overview::ParseOption(call, "COUNT", 1000, 10'000);
  if (!count) return;
  overview::ReplyFromNodes<overview::ClientLines>(
      call, {.topic = overview::Question::kClients, .number = *count},
      [kept = *count](const auto& all, resp::Writer& out) {
        overview::WriteClients(all, kept, out);
      });
}

void commands::OverviewAcknowledge(SessionCall& call) {
  call.node.overviews->DescribeCluster([&services = call.node, answer = call.session.Defer()](
                                           const overview::ClusterFacts& cluster) {
    if (cluster.newest_loss == 0) return answer(OkReply());
    overview::Record(services, overview::kAcknowledgedDefinition,
                     overview::Pack(cluster.newest_loss), answer);
  });
}

void commands::OverviewBackedUp(SessionCall& call) {
  const std::optional<uint64_t> bytes = base::ParseNumber<uint64_t>(call.args[2]);
  if (!bytes || *bytes > INT64_MAX)
    return call.reply.Error("ERR The size of the backup must be a number of bytes");
  const overview::Backup backup{static_cast<uint64_t>(call.node.wall_ms()), *bytes};
  overview::Record(call.node, overview::kBackupDefinition, overview::Pack(backup),
                   call.session.Defer());
}

}  // namespace server
