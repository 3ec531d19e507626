#include "tools/administration/activity.h"

#include <chrono>
#include <format>
#include <ranges>
#include <string>
#include <vector>

#include "base/json.h"
#include "tools/administration/frame/table.h"
#include "tools/administration/frame/text.h"
#include "tools/administration/session.h"
#include "tools/backup/catalogue.h"

namespace administration {
namespace {

std::string TextOr(Field field, std::string_view otherwise) {
  return field.known() ? field.text() : std::string(otherwise);
}

std::string UtcTime(Field unix_ms) {
  const std::chrono::sys_time time{std::chrono::milliseconds(unix_ms.number())};
  return std::format("{:%F %T}", time);
}

Status ShowList(Context& context, const std::vector<std::string>& command,
                std::string (*format)(Field list)) {
  Session session(context);
  const Result<client::Reply> reply = session.Call(command, context.connector.timeout_ms());
  if (!reply) return std::unexpected(reply.error());
  const Field list(&*reply);
  context.terminal.PrintJson(list.ToJson());
  context.terminal.Print(format(list));
  std::vector<std::string> missing;
  for (const Field node : list["missing-nodes"].items()) missing.push_back(node.text());
  if (!missing.empty())
    context.terminal.Note("This may be incomplete, without " + Join(missing) + ".");
  return {};
}

std::string AuditTable(Field trail) {
  const std::vector<Field> entries = trail["entries"].items();
  if (entries.empty()) return "No entries.\n";
  Table table({"TIME (UTC)", "USER", "CLIENT", "NODE", "DB", "OUTCOME", "COMMAND"});
  for (const Field entry : entries | std::views::reverse) {
    std::string client = TextOr(entry["client"], "-");
    if (entry["client-name"].known()) client += " (" + entry["client-name"].text() + ")";
    std::string command = entry["command"].text();
    if (const uint64_t count = entry["count"].number(); count > 1)
      command += "  (" + Count(count) + " times, until " + UtcTime(entry["last-time-ms"]) + ")";
    table.Add({backup::MomentText(entry["moment-us"].number()), TextOr(entry["user"], "(unknown)"),
               client, TextOr(entry["node"], "-"), entry["db"].text(), entry["outcome"].text(),
               command});
  }
  return table.Text();
}

Status ShowAudit(Context& context) {
  const Result<int64_t> count = context.arguments.Number("count", 1, 2000, 100);
  if (!count) return std::unexpected(count.error());
  return ShowList(context,
                  {"OVERVIEW", "AUDIT", "COUNT", std::to_string(*count), "MATCH",
                   context.arguments.Text("match").value_or("")},
                  AuditTable);
}

std::string UserTable(Field list) {
  Table table({"USER", "CLIENTS", "COMMANDS/S", "BUSY", "IN/S", "OUT/S", "COMMANDS", "ERRORS"});
  for (const Field user : list["users"].items()) {
    const auto rate = [user](const std::string& name) { return user[name + "-per-second"].real(); };
    table.Add({TextOr(user["user"], "(others)"), Count(user["connections"].number()),
               Count(static_cast<uint64_t>(rate("commands"))),
               std::format("{:.1f}%", rate("usec") / 1e4),
               Bytes(static_cast<uint64_t>(rate("input-bytes"))),
               Bytes(static_cast<uint64_t>(rate("output-bytes"))), Count(user["commands"].number()),
               Count(user["errors"].number())});
  }
  return table.Text();
}

Status ShowUsers(Context& context) { return ShowList(context, {"OVERVIEW", "USERS"}, UserTable); }

constexpr Option kAuditOptions[] = {{"count", "N", "the newest N entries (default 100)"},
                                    {"match", "TEXT", "only the entries that contain this text"}};

constexpr Subcommand kActivityCommands[] = {
    {"audit", "", 0, 0, "List destructive and administrative commands, and refused logins",
     "The newest entry comes last. restore --until with its time gives the state just before it.",
     kAuditOptions, ShowAudit},
    {"users",
     "",
     0,
     0,
     "Show the load of each user, the busiest first",
     "Rates are those of the last five seconds. BUSY is the share of one core.",
     {},
     ShowUsers},
};

}  // namespace

std::span<const Subcommand> ActivityCommands() { return kActivityCommands; }

}  // namespace administration
