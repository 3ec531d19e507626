#include "tools/administration/reports.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>

#include "base/ascii.h"
#include "base/clock.h"
#include "base/json.h"
#include "tools/administration/frame/table.h"
#include "tools/administration/frame/text.h"
#include "tools/administration/session.h"

namespace administration {
namespace {

constexpr size_t kSamplesShown = 6;

std::string Cell(Field field) { return field.known() ? field.text() : "-"; }
std::string CountCell(Field field) { return field.known() ? Count(field.number()) : "-"; }
std::string BytesCell(Field field) { return field.known() ? Bytes(field.number()) : "-"; }

std::string Headline(Field status) {
  return Printable(base::ToUpper(status["verdict"].text()) + ": " + status["summary"].text()) +
         "\n";
}

std::string Totals(Field status) {
  const Field cluster = status["cluster"];
  std::string text = "Single server";
  if (cluster["mode"].text() == "cluster") {
    text = "Cluster " + cluster["id"].text().substr(0, 8) + ", partitions " +
           CountCell(cluster["partitions"]) + ", replicas " + Cell(cluster["replication-factor"]);
    if (cluster["protocol-version"].known())
      text += ", protocol " + Cell(cluster["protocol-version"]);
  }
  text += ", keys " + CountCell(cluster["keys"]) + ", data " + BytesCell(cluster["data-bytes"]);
  const uint64_t now_ms = status["time-ms"].number();
  const uint64_t backup_ms = std::min(cluster["last-backup"]["time-ms"].number(), now_ms);
  if (backup_ms != 0) text += ", last backup " + Duration(now_ms - backup_ms) + " ago";
  for (const Field each : cluster["continuous-backups"].items()) {
    text += ", continuous backup until " +
            Duration(now_ms - std::min(each["until-ms"].number(), now_ms)) + " ago";
  }
  if (const Field standby = cluster["standby"]; standby["state"].text() == "following") {
    text += ", standby " + Duration(now_ms - std::min(standby["until-ms"].number(), now_ms)) +
            " behind";
  } else if (standby.known()) {
    text += ", standby: " + standby["state"].text();
  }
  return Printable(text) + "\n";
}

std::string StateOf(Field node) {
  std::vector<std::string> words = {node["health"].text()};
  if (node["membership"].known() && node["membership"].text() != "active")
    words.push_back(node["membership"].text());
  if (node["unfit"].known() && node["unfit"].text() != words[0])
    words.push_back(node["unfit"].text());
  return Join(words, ",");
}

std::string NodeTable(Field status) {
  Table table({"NODE", "ID", "STATE", "ZONE", "VERSION", "LEADS", "HOLDS", "KEYS", "MEMORY",
               "DISK FREE", "UPTIME"});
  for (const Field node : status["nodes"].items()) {
    table.Add({node["name"].text(), Cell(node["id"]).substr(0, 8), StateOf(node),
               Cell(node["zone"]), Cell(node["version"]), Cell(node["leaders"]),
               Cell(node["replicas"]), CountCell(node["keys"]), BytesCell(node["memory-bytes"]),
               BytesCell(node["disk-free-bytes"]),
               node["uptime-s"].known() ? Duration(node["uptime-s"].number() * 1000) : "-"});
  }
  return table.Text();
}

std::string PartitionTable(Field status) {
  const std::vector<Field> nodes = status["nodes"].items();
  const auto name = [&nodes](Field index) {
    return index.known() && index.number() < nodes.size() ? nodes[index.number()]["name"].text()
                                                          : "-";
  };
  Table table({"PARTITION", "STATE", "KEYS", "DATA", "LEADER", "OTHER REPLICAS"});
  for (const Field partition : status["partitions"].items()) {
    std::vector<std::string> others;
    for (const Field replica : partition["replicas"].items()) {
      const std::string state = replica["state"].text();
      if (state == "leader") continue;
      others.push_back(name(replica["node"]) + " (" +
                       (state == "follower" ? "lag " + CountCell(replica["lag"]) : state) + ")");
    }
    std::string state = partition["state"].text();
    if (partition["moving"].number() != 0) state += ",moving";
    if (partition["slot-move"].known()) state += "," + partition["slot-move"]["kind"].text();
    table.Add({partition["id"].text(), state, CountCell(partition["keys"]),
               BytesCell(partition["bytes"]), name(partition["leader"]), Join(others)});
  }
  return table.Text();
}

std::string Findings(Field status, std::string_view list = "findings") {
  std::string text;
  for (const Field finding : status[list].items()) {
    text += "\n" + Printable(finding["severity"].text() + " " + finding["code"].text() + ": " +
                             finding["text"].text());
    text += finding["remedy"].text().empty() ? "\n"
                                             : "\n  " + Printable(finding["remedy"].text()) + "\n";
  }
  return text;
}

Status ShowStatus(Context& context) {
  const bool with_partitions = context.arguments.Has("partitions");
  Session session(context);
  const Result<Field> status = session.Refresh(with_partitions);
  if (!status) return std::unexpected(status.error());
  context.terminal.PrintJson(status->ToJson());
  context.terminal.Print(Headline(*status) + Totals(*status) + "\n" + NodeTable(*status) +
                         (with_partitions ? "\n" + PartitionTable(*status) : "") +
                         Findings(*status));
  return {};
}

Status Check(Context& context) {
  const Result<int64_t> wait_s = context.arguments.Number("wait", 0, 86400, 0);
  if (!wait_s) return std::unexpected(wait_s.error());
  const uint64_t deadline_ms = base::ReadAwakeMs() + static_cast<uint64_t>(*wait_s) * 1000;
  Session session(context);
  ProgressBar bar(context.terminal);
  Result<Field> status = session.Refresh();
  for (; base::ReadAwakeMs() < deadline_ms; status = session.Refresh()) {
    if (status ? (*status)["verdict"].text() == "ok"
               : status.error().kind != Failure::Kind::kUnreachable)
      break;
    bar.Show("Waiting", 0, 0, status ? (*status)["summary"].text() : status.error().message);
    SleepMs(500);
  }
  if (!status) return std::unexpected(status.error());
  const std::string verdict = (*status)["verdict"].text();
  const std::string open =
      context.arguments.Has("production") ? Findings(*status, "checklist") : "";
  context.exit_code = verdict == "ok" ? (open.empty() ? 0 : 1) : verdict == "warning" ? 1 : 2;
  context.terminal.PrintJson(status->ToJson());
  context.terminal.Print(Headline(*status) + Findings(*status) +
                         (open.empty() ? "" : "\nNot ready for production:\n" + open));
  return {};
}

std::string LoadTable(Field status) {
  Table table(
      {"NODE", "STATE", "COMMANDS/S", "CLIENTS", "LEADS", "KEYS", "DATA", "LIMIT", "MEMORY"});
  for (const Field node : status["nodes"].items()) {
    table.Add({node["name"].text(), StateOf(node), CountCell(node["commands-per-second"]),
               CountCell(node["clients"]), Cell(node["leaders"]), CountCell(node["keys"]),
               BytesCell(node["data-bytes"]), BytesCell(node["data-limit-bytes"]),
               BytesCell(node["memory-bytes"])});
  }
  return table.Text();
}

std::string HistoryTable(Field history) {
  const uint64_t interval_ms = std::max<uint64_t>(history["interval-ms"].number(), 1);
  const uint64_t now_ms = history["time-ms"].number();
  const auto rate = [&](Field count) { return Count(count.number() * 1000 / interval_ms); };
  const auto time = [](Field ns) {
    return ns.known() ? Count((ns.number() + 999) / 1000) + " us" : "-";
  };
  Table table({"AGO", "COMMANDS/S", "HITS", "EVICTIONS/S", "P50", "P99"});
  std::vector<Field> samples = history["samples"].items();
  std::ranges::reverse(samples);
  for (const Field sample : std::span(samples).first(std::min(samples.size(), kSamplesShown))) {
    const uint64_t hits = sample["hits"].number();
    const uint64_t lookups = hits + sample["misses"].number();
    table.Add({Duration(now_ms - std::min(now_ms, sample["time-ms"].number())),
               rate(sample["commands"]),
               lookups == 0 ? "-" : std::to_string(hits * 100 / lookups) + "%",
               rate(sample["evictions"]), time(sample["p50-ns"]), time(sample["p99-ns"])});
  }
  return samples.empty() ? "" : "\n" + table.Text();
}

// Overwrites the previous frame, and cuts what does not fit. It changes no mode of the terminal,
// so a signal leaves nothing to undo.
std::string OnScreen(std::string_view text) {
  winsize size{};
  if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row == 0 || size.ws_col == 0)
    size = {24, 80, 0, 0};
  std::string frame = "\033[H";
  for (int row = 1; row < size.ws_row && !text.empty(); ++row) {
    const size_t end = std::min(text.find('\n'), text.size() - 1);
    frame.append(text.substr(0, std::min<size_t>(end, size.ws_col - 1))).append("\033[K\n");
    text.remove_prefix(end + 1);
  }
  return frame + "\033[J";
}

Result<std::string> TopFrame(Context& context, Session& session) {
  const Result<Field> status = session.Refresh();
  if (!status) return std::unexpected(status.error());
  const uint64_t since_ms = std::max<uint64_t>((*status)["time-ms"].number(), 60'000) - 60'000;
  const Result<client::Reply> history = session.Call(
      {"OVERVIEW", "HISTORY", "SINCE", std::to_string(since_ms)}, context.connector.timeout_ms());
  if (!history) return std::unexpected(history.error());
  context.terminal.PrintJson(
      {{"status", status->ToJson()}, {"history", Field(&*history).ToJson()}});
  return Headline(*status) + Totals(*status) + "\n" + LoadTable(*status) +
         HistoryTable(Field(&*history));
}

Status Top(Context& context) {
  const Result<int64_t> interval_s = context.arguments.Number("interval", 1, 3600, 2);
  if (!interval_s) return std::unexpected(interval_s.error());
  const Result<int64_t> count = context.arguments.Number("count", 1, INT32_MAX, INT64_MAX);
  if (!count) return std::unexpected(count.error());
  Session session(context);
  for (int64_t i = 0; i < *count && std::ferror(stdout) == 0; ++i) {
    if (i != 0) SleepMs(static_cast<uint64_t>(*interval_s) * 1000);
    const Result<std::string> frame = TopFrame(context, session);
    if (!frame && (i == 0 || frame.error().kind == Failure::Kind::kFailed))
      return std::unexpected(frame.error());
    if (!frame && context.terminal.json()) context.terminal.PrintFailure(frame.error());
    const std::string text = frame ? *frame : Printable(frame.error().message) + "\n";
    context.terminal.Print(context.terminal.IsScreen() ? OnScreen(text) : text + "\n");
  }
  return {};
}

constexpr Option kStatusOptions[] = {{"partitions", "", "list the partitions too"}};
constexpr Option kTopOptions[] = {{"interval", "SECONDS", "the time between updates (default 2)"},
                                  {"count", "N", "stop after N updates"}};
constexpr Option kCheckOptions[] = {
    {"wait", "SECONDS", "wait this long for all to be well"},
    {"production", "", "also go through the checklist for production"}};

constexpr Subcommand kReportCommands[] = {
    {"status", "", 0, 0, "Show all nodes with their health and versions",
     "LEADS and HOLDS count partitions. KEYS counts the keys in all of a node's replicas.",
     kStatusOptions, ShowStatus},
    {"top", "", 0, 0, "Watch the load of all nodes",
     "Redraws the screen until Ctrl-C. In a pipe, each update is appended as plain text.",
     kTopOptions, Top},
    {"check", "", 0, 0, "List problems with their remedies",
     "Exits with 0 if all is well, 1 for warnings, 2 for critical findings, and 3 if it could "
     "not check.",
     kCheckOptions, Check},
};

}  // namespace

std::span<const Subcommand> ReportCommands() { return kReportCommands; }

}  // namespace administration
