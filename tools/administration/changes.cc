#include "tools/administration/changes.h"

#include <algorithm>
#include <map>

#include "base/clock.h"
#include "base/json.h"
#include "base/parse_number.h"
#include "tools/administration/frame/text.h"
#include "tools/administration/session.h"

namespace administration {
namespace {

using Progress = Session::Progress;
using server::operations::Departure;

// The server answers these requests when the control group has them, or gives up within a minute.
constexpr uint64_t kRequestPatienceMs = 70'000;
// CLUSTER DRAIN refuses at once, but succeeds only when the node is empty. The first wait for a
// refusal is short, because replicas may move to the next node until that one is marked too.
constexpr uint64_t kRefusalPatienceMs = 200;
// A request lives only in the memory of the node that took it, until the control group has it.
constexpr uint64_t kAskAgainAfterMs = 10'000;

struct Nodes {
  std::vector<std::string> ids;
  std::vector<std::string> names;

  void Add(Field node) {
    if (Has(node)) return;
    ids.push_back(node["id"].text());
    names.push_back(node["name"].text());
  }
  bool Has(Field node) const { return std::ranges::count(ids, node["id"].text()) != 0; }
};

// What each change starts from. `status` is valid until the session reads the next one.
struct Change {
  Context& context;
  Session& session;
  Field status;
  int64_t limit_s;

  bool waits() const { return !context.arguments.Has("no-wait"); }
  const std::string& operand() const { return context.arguments.operands.front(); }
  Status Request(const std::vector<std::string>& command) const {
    const Result<client::Reply> reply = session.Call(command, kRequestPatienceMs);
    if (!reply) return std::unexpected(reply.error());
    return {};
  }
  Status Report(const std::string& message, const Nodes& nodes = {}) const {
    context.terminal.PrintJson({{"finished", waits()}, {"message", message}, {"nodes", nodes.ids}});
    context.terminal.Print(Printable(message) + "\n");
    return {};
  }
};

Result<Nodes> NamedNodes(const Change& change) {
  Nodes nodes;
  for (const std::string& name : change.context.arguments.operands) {
    if (change.context.arguments.Has("if-member") &&
        server::operations::MembersNamed(MembersOf(change.status), name).empty())
      continue;
    const Result<Field> node = FindNode(change.status, name);
    if (!node) return std::unexpected(node.error());
    nodes.Add(*node);
  }
  return nodes;
}

template <Status (*Step)(const Change&, const Nodes&)>
Status WithNodes(const Change& change) {
  const Result<Nodes> nodes = NamedNodes(change);
  if (!nodes) return std::unexpected(nodes.error());
  return Step(change, *nodes);
}

template <Status (*Step)(const Change&)>
Status InCluster(Context& context) {
  const Result<int64_t> limit_s = context.arguments.Number("wait", 1, INT32_MAX, 0);
  if (!limit_s) return std::unexpected(limit_s.error());
  Session session(context);
  const Result<Field> status = session.RefreshCluster(/*with_partitions=*/true);
  if (!status) return std::unexpected(status.error());
  return Step({context, session, *status, *limit_s});
}

std::string MovesLeft(Field status) {
  const Field moves = status["cluster"]["rebalancing"];
  return moves["replicas-to-move"].text() + " replicas to move, " +
         moves["replicas-to-drop"].text() + " to drop, " + moves["slot-moves"].text() +
         " slot moves" + (moves["waiting"].known() ? "; " + moves["waiting"].text() : "");
}

Progress Rebalancing(Field status) {
  const Field moves = status["cluster"]["rebalancing"];
  if (moves["active"].number() == 0) return {};
  return {1 + moves["replicas-to-move"].number() + moves["replicas-to-drop"].number() +
              moves["slot-moves"].number(),
          MovesLeft(status)};
}

Status ConfirmDeparture(const Change& change, const Nodes& nodes, Departure::Kind kind) {
  const std::vector<server::operations::Member> members = MembersOf(change.status);
  const auto question = QuestionBefore(
      Departure{kind, members, nodes.ids, change.status["cluster"]["replication-factor"].number()});
  if (!question) return Fail(question.error());
  return question->has_cost ? change.context.terminal.Confirm(question->text) : Status();
}

// Asks until the nodes are drained, or with `forget` until they are no members.
Status Empty(const Change& change, const Nodes& nodes, bool forget) {
  std::map<std::string, uint64_t> ask_at_ms;
  const auto step = [&](Field status) -> Result<Progress> {
    Progress progress{.detail = MovesLeft(status)};
    for (const std::string& id : nodes.ids) {
      const Field node = NodeWithId(status, id);
      const std::string membership = node["membership"].text();
      if (!node.known() || (!forget && membership == "drained")) continue;
      const bool is_marked = membership == "leaving" || (!forget && membership == "draining");
      if (!is_marked || change.waits()) progress.left += 1 + node["replicas"].number();
      if (is_marked && !forget) ask_at_ms[id] = UINT64_MAX;
      if (!is_marked && ask_at_ms[id] == UINT64_MAX)
        return Fail("The drain of " + node["name"].text() + " was cancelled.");
      if (is_marked || base::ReadAwakeMs() < ask_at_ms[id]) continue;
      const uint64_t patience_ms =
          forget || ask_at_ms[id] != 0 ? change.context.connector.timeout_ms() : kRefusalPatienceMs;
      ask_at_ms[id] = base::ReadAwakeMs() + kAskAgainAfterMs;
      const Result<client::Reply> reply =
          change.session.Call({"CLUSTER", forget ? "FORGET" : "DRAIN", id}, patience_ms);
      if (reply || reply.error().kind != Failure::Kind::kFailed) continue;
      std::string why = reply.error().message;
      if (why.starts_with("The node is leaving")) continue;
      if (const size_t at = why.find("CLUSTER FORGET"); at != std::string::npos)
        why = why.substr(0, at) + "run loomcache-admin recover";
      return Fail("Cannot " + std::string(forget ? "remove " : "drain ") + node["name"].text() +
                  ": " + why + ".");
    }
    return progress;
  };
  return change.session.Await(forget ? "Removing" : "Draining", change.limit_s, step);
}

Status Drain(const Change& change, const Nodes& nodes) {
  if (nodes.ids.empty()) return change.Report("None of these nodes is a member.");
  if (Status agreed = ConfirmDeparture(change, nodes, Departure::Kind::kDrain); !agreed)
    return agreed;
  if (Status emptied = Empty(change, nodes, /*forget=*/false); !emptied) return emptied;
  return change.Report((change.waits() ? "Drained " : "Draining ") + Join(nodes.names) + ".",
                       nodes);
}

Status Undrain(const Change& change, const Nodes& nodes) {
  for (const std::string& id : nodes.ids) {
    if (NodeWithId(change.status, id)["membership"].text() == "active") continue;
    if (Status asked = change.Request({"CLUSTER", "UNDRAIN", id}); !asked) return asked;
  }
  const auto step = [&nodes](Field status) -> Result<Progress> {
    Progress progress{.detail = "the control group has not confirmed the request"};
    for (const std::string& id : nodes.ids) {
      if (NodeWithId(status, id)["membership"].text().starts_with("drain")) ++progress.left;
    }
    return progress;
  };
  if (Status done = change.session.Await("Undraining", 60, step); !done) return done;
  return change.Report(Join(nodes.names) + " may hold replicas again.", nodes);
}

Status Remove(const Change& change, const Nodes& nodes) {
  if (nodes.ids.empty()) return change.Report("None of these nodes is a member.");
  if (Status agreed = ConfirmDeparture(change, nodes, Departure::Kind::kRemoval); !agreed)
    return agreed;
  if (Status moved = change.session.Avoid(nodes.ids); !moved) return moved;
  if (Status emptied = Empty(change, nodes, /*forget=*/true); !emptied) return emptied;
  return change.Report(
      "Removed " + Join(nodes.names) + ". Stop each one that still runs, and delete its dir.",
      nodes);
}

Status Failover(const Change& change, const Nodes& nodes) {
  const Result<int64_t> hold_s = change.context.arguments.Number("hold", 0, 86400, 600);
  if (!hold_s) return std::unexpected(hold_s.error());
  std::vector<std::string> command = {"CLUSTER", "HANDOVER", nodes.ids[0], "HOLD",
                                      std::to_string(*hold_s)};
  if (const std::optional<std::string> name = change.context.arguments.Text("to")) {
    const Result<Field> successor = FindNode(change.status, *name);
    if (!successor) return std::unexpected(successor.error());
    command.insert(command.end(), {"PARTITION", "0", "TO", (*successor)["id"].text()});
  }
  const Result<client::Reply> moved = change.session.Call(command, kRequestPatienceMs);
  if (!moved) {
    return Fail("Cannot move the leaders off " + nodes.names[0] + ": " + moved.error().message,
                moved.error().kind);
  }
  const std::string when =
      *hold_s == 0 ? "at once" : "after " + Duration(static_cast<uint64_t>(*hold_s) * 1000);
  return change.Report(nodes.names[0] + " has handed over " + Field(&*moved).text() +
                           " partitions. Leaders may return " + when + ".",
                       nodes);
}

std::string LossWithout(Field status, const Nodes& gone) {
  const std::vector<Field> nodes = status["nodes"].items();
  uint64_t emptied = 0;
  uint64_t weakened = 0;
  for (const Field partition : status["partitions"].items()) {
    const std::vector<Field> replicas = partition["replicas"].items();
    const auto left = static_cast<size_t>(std::ranges::count_if(replicas, [&](Field replica) {
      const uint64_t index = replica["node"].number();
      return index < nodes.size() && !gone.Has(nodes[index]);
    }));
    if (left * 2 <= replicas.size()) ++(left == 0 ? emptied : weakened);
  }
  std::string text;
  if (emptied != 0) text += Count(emptied) + " partitions will lose ALL their keys. ";
  // A cache serves no value that may have been deleted, so it does not continue from a minority.
  const Field cluster = status["cluster"];
  const bool is_cache =
      cluster["heals-with-misses"].number() != 0 || cluster["profile"].text() == "cache";
  if (weakened != 0) {
    text += Count(weakened) + (is_cache
                                   ? " partitions of this cache will probably lose ALL their keys. "
                                   : " partitions may lose their latest writes. ");
  }
  if (status["cluster"]["has-majority"].number() == 0)
    text += "The latest changes to users, passwords and functions may be lost. ";
  return text;
}

Status Recover(const Change& change, const Nodes& named) {
  Nodes gone = named;
  for (const Field node : change.status["nodes"].items()) {
    const bool is_down = node["health"].text() == "down";
    if (named.ids.empty() && is_down) gone.Add(node);
    if (named.Has(node) && !is_down)
      return Fail(node["name"].text() + " still runs. Use remove, or stop the node first.");
  }
  if (gone.ids.empty()) return change.Report("No node is down, so there is nothing to recover.");
  const std::string loss = LossWithout(change.status, gone);
  const bool all_are_led =
      std::ranges::none_of(change.status["partitions"].items(),
                           [](Field each) { return each["state"].text() == "no-leader"; });
  if (loss.empty() && all_are_led && named.ids.empty()) {
    return Fail("The cluster has a majority without " + Join(gone.names) +
                ". Use remove, which loses nothing.");
  }
  const std::string question = loss + "This cannot be undone, and the nodes must stay stopped. " +
                               "Give up " + Join(gone.names) + "?";
  if (Status confirmed = change.context.terminal.Confirm(question); !confirmed) return confirmed;

  std::vector<std::string> command = {"CLUSTER", "FORGET"};
  command.insert(command.end(), gone.ids.begin(), gone.ids.end());
  command.emplace_back("FORCE");
  Result<client::Reply> reply = change.session.Call(command, kRequestPatienceMs);
  // The server refuses during the first seconds of an outage.
  for (int tries = 0; tries < 30 && !reply; ++tries) {
    if (reply.error().message.find("has not been out of reach") == std::string::npos) break;
    SleepMs(500);
    reply = change.session.Call(command, kRequestPatienceMs);
  }
  if (!reply) return std::unexpected(reply.error());
  const std::string outcome = Field(&*reply).text();
  const bool empties = !loss.empty() && change.status["cluster"]["heals-with-misses"].number() != 0;
  return change.Report(
      "Gave up " + Join(gone.names) + ": " + outcome.substr(outcome.starts_with("OK ") ? 3 : 0) +
          (empties ? ". A cache probably loses ALL keys of those partitions." : "."),
      gone);
}

Status Resize(const Change& change, const std::string& verb, const std::string& value,
              const std::string& goal) {
  if (Status asked = change.Request({"CLUSTER", verb, value}); !asked) return asked;
  if (!change.waits()) return change.Report("The cluster is changing to " + goal + ".");
  const auto step = [](Field status) -> Result<Progress> {
    const Field cluster = status["cluster"];
    const Progress progress = Rebalancing(status);
    if (progress.left != 0 || cluster["partitions"].text() == cluster["partitions-wanted"].text())
      return progress;
    return Progress{1, MovesLeft(status)};
  };
  if (Status done = change.session.Await("Rebalancing", change.limit_s, step); !done) return done;
  return change.Report("The cluster has changed to " + goal + ".");
}

Status SetReplicas(const Change& change) {
  const Result<int64_t> count = NumberIn("The number of replicas", change.operand(), 1, 9);
  if (!count) return std::unexpected(count.error());
  const std::string value = std::to_string(*count);
  const Field present = change.status["cluster"]["replication-factor"];
  if (static_cast<uint64_t>(*count) < present.number()) {
    const std::string question = "Fewer replicas survive fewer failures. Go from " +
                                 present.text() + " replicas to " + value + "?";
    if (Status confirmed = change.context.terminal.Confirm(question); !confirmed) return confirmed;
  }
  if (static_cast<size_t>(*count) > change.status["nodes"].items().size())
    change.context.terminal.Note("A node holds one replica of a partition, so add more nodes.");
  return Resize(change, "REPLICATION-FACTOR", value, "replication-factor " + value);
}

Status SetPartitions(const Change& change) {
  const std::string& value = change.operand();
  if (value != "auto") {
    const Result<int64_t> count = NumberIn("The number of partitions", value, 1, 4096);
    if (!count) return std::unexpected(count.error());
  }
  return Resize(change, "PARTITIONS", value, "partitions " + value);
}

Status Maintain(const Change& change) {
  std::string_view text = change.operand();
  if (text == "off") text = "0";
  const uint64_t unit_s = text.ends_with('h') ? 3600 : text.ends_with('m') ? 60 : 1;
  if (unit_s != 1 || text.ends_with('s')) text.remove_suffix(1);
  const std::optional<uint32_t> count = base::ParseNumber<uint32_t>(text);
  if (!count) return Fail("Give a duration such as 90s, 30m or 2h, or off.", Failure::Kind::kUsage);
  const uint64_t seconds = *count * unit_s;
  if (Status asked = change.Request({"CLUSTER", "MAINTENANCE", std::to_string(seconds)}); !asked)
    return asked;
  return change.Report(seconds == 0 ? "Missing replicas are rebuilt again."
                                    : "Missing replicas are not rebuilt for " +
                                          Duration(seconds * 1000) + ".");
}

Status Acknowledge(const Change& change) {
  if (Status asked = change.Request({"OVERVIEW", "ACKNOWLEDGE"}); !asked) return asked;
  return change.Report("Data that has been lost so far is no longer reported.");
}

Status Wait(const Change& change) {
  const Result<int64_t> wanted = change.context.arguments.Number("nodes", 1, INT32_MAX, 1);
  if (!wanted) return std::unexpected(wanted.error());
  const auto step = [&wanted](Field status) -> Result<Progress> {
    const auto up = std::ranges::count_if(status["nodes"].items(),
                                          [](Field node) { return node["health"].text() == "up"; });
    if (!status["cluster"]["id"].known()) return Progress{1, "the cluster has not formed"};
    if (up >= *wanted) return Rebalancing(status);
    return Progress{1, std::to_string(up) + " of " + std::to_string(*wanted) + " nodes are up"};
  };
  if (Status done = change.session.Await("Rebalancing", change.limit_s, step); !done) return done;
  return change.Report("Nothing is left to move.");
}

constexpr Option kWaitLimit = {"wait", "SECONDS", "stop waiting after this time, and exit with 4"};
constexpr Option kMoveOptions[] = {kWaitLimit, {"no-wait", "", "return once the move has begun"}};
constexpr Option kRemoveOptions[] = {kWaitLimit, {"if-member", "", "ignore unknown nodes"}};
constexpr Option kDrainOptions[] = {kWaitLimit, kMoveOptions[1], kRemoveOptions[1]};
constexpr Option kWaitOptions[] = {kWaitLimit, {"nodes", "N", "wait for N nodes to be up, too"}};
constexpr Option kFailoverOptions[] = {
    {"hold", "SECONDS", "keep the leaders away for this time (default 600)"},
    {"to", "NODE", "move only the master, which leads partition 0, and to this node"}};

constexpr Subcommand kChangeCommands[] = {
    {"drain", "NODE...", 1, SIZE_MAX, "Move all replicas off nodes",
     "The nodes stay members, and get no replicas until undrain.", kDrainOptions,
     InCluster<WithNodes<Drain>>},
    {"undrain",
     "NODE...",
     1,
     SIZE_MAX,
     "Let drained nodes hold replicas again",
     "This also cancels a drain that is under way.",
     {},
     InCluster<WithNodes<Undrain>>},
    {"remove", "NODE...", 1, SIZE_MAX, "Take nodes out of the cluster for good",
     "Their replicas move first, so nothing is lost. The nodes may be running or down.",
     kRemoveOptions, InCluster<WithNodes<Remove>>},
    {"failover", "NODE", 1, 1, "Move the leaders off a node",
     "The node keeps its replicas, and no data moves.", kFailoverOptions,
     InCluster<WithNodes<Failover>>},
    {"replicas", "N", 1, 1, "Set the number of copies of each partition",
     "N is from 1 to 9, and counts the leader.", kMoveOptions, InCluster<SetReplicas>},
    {"partitions", "N|auto", 1, 1, "Split or merge partitions",
     "N is from 1 to 4096. With auto, the cluster chooses the number.", kMoveOptions,
     InCluster<SetPartitions>},
    {"wait", "", 0, 0, "Wait until no data is left to move", "Use it after adding nodes.",
     kWaitOptions, InCluster<Wait>},
    {"maintenance",
     "DURATION|off",
     1,
     1,
     "Suspend the rebuilding of missing replicas",
     "Use it before planned downtime. DURATION is such as 90s, 30m or 2h.",
     {},
     InCluster<Maintain>},
    {"recover",
     "[NODE...]",
     0,
     SIZE_MAX,
     "Continue without a majority that is gone for good",
     "Gives up the named nodes, or all that are down. Acknowledged writes may be lost.",
     {},
     InCluster<WithNodes<Recover>>},
    {"acknowledge",
     "",
     0,
     0,
     "Stop reporting the data that has been lost so far",
     "It changes no data. A later loss is reported again.",
     {},
     InCluster<Acknowledge>},
};

}  // namespace

std::span<const Subcommand> ChangeCommands() { return kChangeCommands; }

}  // namespace administration
