#include "server/commands/overview/overview.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "server/call/access.h"
#include "server/call/replies.h"
#include "server/commands/file_records.h"
#include "server/commands/observing/memory.h"
#include "server/commands/overview/ask_nodes.h"
#include "server/commands/overview/gathered.h"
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

// The flushes that have succeeded, newest first. Only OVERVIEW AUDIT tells their users.
std::vector<Event> FlushesOf(const Services& services) {
  std::vector<Event> flushes;
  for (const AuditEntry& entry : services.state.counters.audit.NewestFirst()) {
    if (entry.kind != AuditEntry::kFlush || entry.outcome != AuditEntry::kOk) continue;
    flushes.push_back({entry.last_ms, "flushed", false,
                       "A client ran " + entry.command.substr(0, entry.command.find(' ')) + ".",
                       entry.node});
  }
  return flushes;
}

void WriteEvents(const Gathered<NodeEventList>& all, std::span<const Event> flushes, size_t count,
                 resp::Writer& out) {
  NodeEventList own;
  std::vector<NodeEventList> others;
  for (const auto& answer : all.answers)
    (answer.is_own ? own : others.emplace_back()) = answer.part;
  for (const auto& answer : all.answers) {
    own.events.push_back({answer.part.started_ms, "started", false,
                          "Node " + answer.node + " started.", answer.node});
  }
  std::vector<Event> events = JoinEvents(own, others);
  events.append_range(flushes);
  std::ranges::stable_sort(events, std::ranges::greater(), &Event::time_ms);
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

void WriteSlowLog(const Gathered<SlowCommands>& all, size_t count, resp::Writer& out) {
  struct Entry {
    std::string_view node;
    const SlowCommand* command;
    std::string_view user;
  };
  std::vector<Entry> entries;
  for (const auto& answer : all.answers) {
    const auto& [commands, users] = answer.part;
    for (size_t i = 0; i < commands.size(); ++i)
      entries.push_back(
          {answer.node, &commands[i], i < users.size() ? users[i] : std::string_view()});
  }
  std::ranges::stable_sort(entries, std::ranges::greater(),
                           [](const Entry& entry) { return entry.command->time_s; });
  if (entries.size() > count) entries.resize(count);
  MapReply log(out);
  all.WriteMissing(log);
  log.Key("entries").Array(entries.size());
  for (const auto& [node, command, user] : entries) {
    MapReply map(out);
    map.Text("node", node);
    map.Number("id", command->id);
    map.Number("time-ms", command->time_s * 1000);
    map.Number("duration-us", command->duration_us);
    map.Key("args").Array(command->args.size());
    for (const std::string& arg : command->args) out.Bulk(arg);
    map.Text("client", command->client);
    map.Text("client-name", command->client_name);
    map.TextIfSet("user", user);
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
  if (const std::vector<Event> flushes = FlushesOf(services); !flushes.empty())
    status.flushed_ms = flushes.front().time_ms;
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
      node = overview::FindNamedNode(call, call.args[i + 1]).transform(overview::DisplayName);
      if (!node) return;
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
        if (node) all.KeepOnly(*node);
        overview::WriteHistory(all, now_ms, out);
      });
}

void commands::OverviewEvents(SessionCall& call) {
  const auto count = overview::ParseOption(call, "COUNT", 100, overview::kEventsMax);
  if (!count) return;
  overview::ReplyFromNodes<overview::NodeEventList>(
      call, {.topic = overview::Question::kEvents, .number = *count},
      [kept = *count, flushes = overview::FlushesOf(call.node)](
          const auto& all, resp::Writer& out) { overview::WriteEvents(all, flushes, kept, out); });
}

void commands::OverviewSlowLog(SessionCall& call) {
  const std::optional<uint64_t> count = overview::ParseOption(call, "COUNT", 100, 1000);
  if (!count) return;
  overview::ReplyFromNodes<overview::SlowCommands>(
      call, {.topic = overview::Question::kSlowLog, .number = *count},
      [kept = *count](const auto& all, resp::Writer& out) {
        overview::WriteSlowLog(all, kept, out);
      });
}

void commands::OverviewQuestion(SessionCall& call) {
  if (!base::EqualsIgnoreCase(call.args[2], "drain")) return ReplySubcommandSyntaxError(call);
  if (!call.node.state.clustered())
    return call.reply.Error("ERR This instance has cluster support disabled");
  const std::optional<ClusterNode> node = overview::FindNamedNode(call, call.args[3]);
  if (!node) return;
  call.node.overviews->DescribeCluster([topology = call.node.topology(), id = node->name,
                                        answer = call.session.Defer()](
                                           const overview::ClusterFacts& cluster) {
    std::vector<operations::Member> members = overview::MembersOf(*topology);
    for (size_t i = 0; i < members.size(); ++i) {
      const auto known = cluster.members.find(topology->nodes[i].id);
      members[i].is_active =
          known == cluster.members.end() || known->second == overview::Membership::kActive;
    }
    const auto question = operations::QuestionBefore(
        {.members = members, .ids = {&id, 1}, .replication_factor = cluster.replication_factor});
    if (!question) return answer(ErrorReply("ERR " + question.error()));
    std::string reply;
    resp::Writer(reply, 2).Bulk(question->text);
    answer(std::move(reply));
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
