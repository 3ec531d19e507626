#include "tools/administration/session.h"

#include <algorithm>
#include <ctime>

#include "base/clock.h"
#include "tools/administration/frame/text.h"

namespace administration {
namespace {

constexpr uint64_t kPollEveryMs = 250;
constexpr uint64_t kUnreachableMsMax = 120'000;

Field AnsweringNode(Field status) {
  const std::vector<Field> nodes = status["nodes"].items();
  const Field self = status["cluster"]["self"];
  return self.known() && self.number() < nodes.size() ? nodes[self.number()] : Field(nullptr);
}

}  // namespace

void SleepMs(uint64_t duration_ms) {
  const timespec duration{static_cast<time_t>(duration_ms / 1000),
                          static_cast<long>(duration_ms % 1000 * 1'000'000)};
  nanosleep(&duration, nullptr);
}

Status Session::Connect() {
  if (connection_) return {};
  Result<client::Connection> opened = Fail("No other node is up.", Failure::Kind::kUnreachable);
  if (!avoids_first_address_) opened = context_.connector.Connect();
  for (const Member& member : members_) {
    if (opened) break;
    if (std::ranges::count(avoided_, member.id) != 0) continue;
    opened = context_.connector.Connect(member.host, member.port);
  }
  if (!opened) return std::unexpected(opened.error());
  connection_.emplace(std::move(*opened));
  return {};
}

Result<client::Reply> Session::Call(const std::vector<std::string>& command, uint64_t patience_ms) {
  if (Status connected = Connect(); !connected) return std::unexpected(connected.error());
  Result<client::Reply> reply = Exchange(*connection_, command, patience_ms);
  if (!reply && reply.error().kind != Failure::Kind::kFailed) connection_.reset();
  return reply;
}

void Session::Remember(Field status) {
  members_.clear();
  for (const Field node : status["nodes"].items()) {
    const Field port = node[context_.connector.uses_tls() ? "tls-port" : "port"];
    const Field host = node["hostname"].known() ? node["hostname"] : node["host"];
    if (node["reported"].number() == 0 || !port.known() || !host.known()) continue;
    members_.push_back({node["id"].text(), host.text(), static_cast<int>(port.number())});
  }
}

Result<Field> Session::Refresh(bool with_partitions) {
  std::vector<std::string> command = {"OVERVIEW", "STATUS"};
  if (!with_partitions) command.emplace_back("BRIEF");
  Result<client::Reply> reply = Call(command, context_.connector.timeout_ms());
  if (!reply) {
    const auto& [kind, message] = reply.error();
    if (message.starts_with("unknown command")) {
      return Fail(
          "This server lacks the command OVERVIEW, so it is Redis or another server. Give the "
          "address of a node that runs "
          "LoomCache.");
    }
    const bool is_passing = kind == Failure::Kind::kTimeout || message.starts_with("LOADING");
    return Fail(message, is_passing ? Failure::Kind::kUnreachable : kind);
  }
  status_ = std::move(*reply);
  const Field status(&status_);
  if (!status["verdict"].known()) return Fail("The reply to OVERVIEW STATUS is not LoomCache's.");
  const std::string cluster_id = status["cluster"]["id"].text();
  if (!cluster_id_.empty() && cluster_id != cluster_id_) {
    connection_.reset();
    avoids_first_address_ = members_.size() > 1;
    return Fail("The address now leads to a server outside this cluster.",
                Failure::Kind::kUnreachable);
  }
  cluster_id_ = cluster_id;
  Remember(status);
  return status;
}

Result<Field> Session::RefreshCluster(bool with_partitions) {
  Result<Field> status = Refresh(with_partitions);
  if (!status || (*status)["cluster"]["mode"].text() == "cluster") return status;
  return Fail(std::string(context_.arguments.command->name) +
              " needs a cluster, and this is a single server. To turn it into a cluster, restart "
              "it with cluster-allow-join yes.");
}

Status Session::Avoid(const std::vector<std::string>& ids) {
  avoided_ = ids;
  const Field self = AnsweringNode(Field(&status_));
  if (std::ranges::count(ids, self["id"].text()) == 0) return {};
  connection_.reset();
  avoids_first_address_ = true;
  const Status connected = Connect();
  if (connected) return {};
  return Fail("--address must lead to a node that stays, but it leads to " + self["name"].text() +
              ". " + connected.error().message);
}

Status Session::Await(const std::string& what, int64_t limit_s,
                      base::FunctionRef<Result<Progress>(Field status)> step) {
  ProgressBar bar(context_.terminal);
  const uint64_t started_ms = base::ReadAwakeMs();
  uint64_t reached_ms = started_ms;
  uint64_t total = 0;
  Progress progress;
  for (bool is_lost = false;; SleepMs(kPollEveryMs)) {
    const Result<Field> status = Refresh();
    const Result<Progress> next = status ? step(*status) : std::unexpected(status.error());
    if (next) {
      if (next->left == 0) return {};
      progress = *next;
      reached_ms = base::ReadAwakeMs();
    } else if (next.error().kind != Failure::Kind::kUnreachable ||
               base::ReadAwakeMs() - reached_ms > kUnreachableMsMax) {
      return std::unexpected(next.error());
    } else {
      progress.detail = next.error().message;
      if (!is_lost) context_.terminal.Note(progress.detail + " Trying again.");
    }
    is_lost = !next;
    total = std::max(total, progress.left);
    bar.Show(what, total - progress.left, total, progress.detail);
    if (limit_s != 0 && base::ReadAwakeMs() - started_ms >= static_cast<uint64_t>(limit_s) * 1000) {
      return Fail(what + " has not finished after " + std::to_string(limit_s) +
                      " s, and continues in the cluster: " + progress.detail,
                  Failure::Kind::kTimeout);
    }
  }
}

}  // namespace administration
