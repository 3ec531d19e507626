// The load of the cluster's clients and users, and the end of one client.
#include "server/commands/overview/overview_clients.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <memory>
#include <mutex>
#include <ranges>
#include <utility>
#include <vector>

#include "server/call/errors.h"
#include "server/commands/docs/command_doc.h"
#include "server/commands/overview/gathered.h"
#include "server/commands/overview/overview.h"
#include "server/commands/overview/row_filter.h"
#include "server/commands/session/client_description.h"
#include "server/commands/session/session_client.h"

namespace server {
namespace overview {
namespace {

struct ClientLines {
  uint64_t total = 0;
  std::string lines;  // As in CLIENT LIST, for at most as many clients as were asked for.
  std::optional<uint64_t> matching;
  std::vector<RecentUsage> recent;  // One for each line.

  static auto Fields(auto& self) {
    return std::tie(self.total, self.lines, base::kMayEnd, self.matching, self.recent);
  }
};

// Keeps the busiest of the clients that the shards offer, each on its own thread.
class BusiestClients {
 public:
  BusiestClients(Question question, std::string node, int64_t now_ms)
      : question_(std::move(question)), node_(std::move(node)), now_ms_(now_ms) {}

  void Offer(const Session& session) {
    const Command* const last = session.info.last_command;
    const bool matches =
        Matches(question_, {session.origin.address, session.info.name, session.login.user,
                            session.info.library_name, last != nullptr ? last->name : "", node_});
    const RecentUsage recent = session.recent_usage();
    const double load = recent.PerSecond(&Usage::ns);
    const std::lock_guard lock(mutex_);
    ++total_;
    if (!matches) return;
    ++matching_;
    if (kept_.size() == question_.number) {
      if (kept_.empty() || load <= kept_.begin()->first) return;
      kept_.erase(kept_.begin());
    }
    std::string line;
    commands::DescribeClient(session, now_ms_, line);
    kept_.emplace(load, std::pair(std::move(line), recent));
  }

  ClientLines Result() const {
    ClientLines result{total_, {}, matching_, {}};
    for (const auto& [line, recent] : kept_ | std::views::values) {
      result.lines += line + '\n';
      result.recent.push_back(recent);
    }
    return result;
  }

 private:
  const Question question_;
  const std::string node_;
  const int64_t now_ms_;
  std::mutex mutex_;
  uint64_t total_ = 0;
  uint64_t matching_ = 0;
  std::multimap<double, std::pair<std::string, RecentUsage>> kept_;  // By load.
};

struct UsageFigure {
  std::string_view name;
  uint64_t Usage::*member;
  uint64_t unit = 1;
};

constexpr UsageFigure kUsageFigures[] = {{"commands", &Usage::commands},
                                         {"usec", &Usage::ns, 1000},
                                         {"input-bytes", &Usage::input_bytes},
                                         {"output-bytes", &Usage::output_bytes},
                                         {"errors", &Usage::errors}};

double RateOf(std::span<const RecentUsage> parts, uint64_t Usage::*member) {
  double sum = 0;
  for (const RecentUsage& part : parts) sum += part.PerSecond(member);
  return sum;
}

void WriteRates(std::span<const RecentUsage> parts, MapReply& map) {
  for (const UsageFigure& figure : kUsageFigures) {
    const double rate = RateOf(parts, figure.member) / static_cast<double>(figure.unit);
    map.Key(std::string(figure.name) + "-per-second").Double(std::round(rate * 10) / 10);
  }
}

void WriteClients(const Gathered<ClientLines>& all, size_t count, resp::Writer& out) {
  struct Row {
    std::string_view node;
    std::string_view line;
    RecentUsage recent;
  };
  uint64_t total = 0;
  uint64_t matching = 0;
  std::vector<Row> rows;
  for (const auto& [node, is_own, part] : all.answers) {
    total += part.total;
    matching += part.matching.value_or(part.total);
    size_t index = 0;
    for (const std::string_view line : commands::SplitDocList(part.lines, "\n"))
      rows.push_back(
          {node, line, index < part.recent.size() ? part.recent[index++] : RecentUsage()});
  }
  std::ranges::stable_sort(rows, std::ranges::greater(),
                           [](const Row& row) { return row.recent.PerSecond(&Usage::ns); });
  if (rows.size() > count) rows.resize(count);
  MapReply list(out);
  all.WriteMissing(list);
  list.Number("total", total);
  list.Number("matching", matching);
  list.Key("clients").Array(rows.size());
  for (const Row& row : rows) {
    MapReply map(out);
    map.Text("node", row.node);
    for (const std::string_view field : commands::SplitDocList(row.line)) {
      const size_t equals = field.find('=');
      if (equals != std::string_view::npos)
        map.Text(field.substr(0, equals), field.substr(equals + 1));
    }
    WriteRates({&row.recent, 1}, map);
  }
}

void WriteUsers(const Gathered<std::vector<UserUsage>>& all, resp::Writer& out) {
  struct Row {
    UserUsage sum;
    std::vector<RecentUsage> recent;  // Of each node.
  };
  std::map<std::string_view, Row> by_name;
  for (const auto& answer : all.answers) {
    for (const UserUsage& part : answer.part) {
      Row& row = by_name[part.user];
      row.sum = {part.user, row.sum.connections + part.connections,
                 row.sum.closed_connections + part.closed_connections, row.sum.total + part.total};
      row.recent.push_back(part.recent);
    }
  }
  std::vector<Row> rows(std::from_range, by_name | std::views::values);
  std::ranges::stable_sort(rows, std::ranges::greater(), [](const Row& row) {
    return std::pair(RateOf(row.recent, &Usage::ns), row.sum.total.ns);
  });
  MapReply list(out);
  all.WriteMissing(list);
  list.Key("users").Array(rows.size());
  for (const auto& [sum, recent] : rows) {
    MapReply map(out);
    map.TextIfSet("user", sum.user);
    map.Number("connections", sum.connections);
    map.Number("closed-connections", sum.closed_connections);
    for (const UsageFigure& figure : kUsageFigures)
      map.Number(figure.name, sum.total.*figure.member / figure.unit);
    WriteRates(recent, map);
  }
}

}  // namespace

void ListBusiestClients(Services& services, const Question& question, const OnAnswer& done) {
  const ClusterNode* const self = services.topology()->Find(services.topology()->self);
  const auto busiest = std::make_shared<BusiestClients>(
      question, self != nullptr ? DisplayName(*self) : "", services.wall_ms());
  services.clients.ForEachSession(
      [busiest](Session& session, std::string&) { busiest->Offer(session); },
      [busiest, done](const std::string&) { done(Pack(busiest->Result())); });
}

void CloseClientHere(Services& services, const Question& question, const OnAnswer& done) {
  services.clients.ForEachSession(
      [id = question.number](Session& session, std::string& out) {
        if (session.id != id) return;
        session.Close();
        out += '.';
      },
      [done](const std::string& closed) { done(commands::IntegerReply(closed.size())); });
}

}  // namespace overview

void commands::OverviewClients(SessionCall& call) {
  const auto question = overview::WithRowFilter(
      call, {.topic = overview::Question::kClients, .number = 1000}, /*count_max=*/10'000);
  if (!question) return;
  overview::ReplyFromNodes<overview::ClientLines>(
      call, *question, [kept = question->number](const auto& all, resp::Writer& out) {
        overview::WriteClients(all, kept, out);
      });
}

void commands::OverviewUsers(SessionCall& call) {
  overview::ReplyFromNodes<std::vector<UserUsage>>(call, {.topic = overview::Question::kUsers},
                                                   overview::WriteUsers);
}

void commands::ClientClose(SessionCall& call) {
  const std::optional<uint64_t> id = base::ParseNumber<uint64_t>(call.args[3]);
  if (!id) return call.reply.Error(kNotAnInteger);
  const std::optional<ClusterNode> node = overview::FindNamedNode(call, call.args[2]);
  if (!node) return;
  overview::ReplyFromNode(
      call, {.topic = overview::Question::kCloseClient, .number = *id, .node = node->id});
}

}  // namespace server
