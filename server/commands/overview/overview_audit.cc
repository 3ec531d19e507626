#include "server/commands/overview/overview_audit.h"

#include <vector>

#include "server/commands/overview/gathered.h"
#include "server/commands/overview/overview.h"
#include "server/commands/overview/row_filter.h"

namespace server {
namespace overview {
namespace {

// The words in capitals are the name. The rest may hold patterns of keys.
std::string_view WithoutArguments(std::string_view command) {
  const size_t space = command.find(' ');
  const Command* const row = FindCommand(command.substr(0, space));
  const bool has_subcommand = row != nullptr && !row->subcommands.empty();
  return command.substr(0, has_subcommand ? command.find(' ', space + 1) : space);
}

void WriteAuditEntry(const AuditEntry& entry, bool hides_arguments, resp::Writer& out) {
  MapReply map(out);
  map.Number("time-ms", entry.time_ms);
  map.Number("moment-us", entry.moment);
  map.TextIfSet("node", entry.node);
  map.TextIfSet("user", entry.user);
  map.TextIfSet("client", entry.client);
  map.TextIfSet("client-name", entry.client_name);
  map.Number("db", entry.database);
  map.Text("command", hides_arguments ? WithoutArguments(entry.command) : entry.command);
  map.Text("outcome", entry.outcome);
  map.Number("count", entry.count);
  map.Number("last-time-ms", entry.last_ms);
}

bool MatchesEntry(const Question& question, const AuditEntry& entry, bool hides_arguments) {
  return Matches(question, {entry.node, entry.user, entry.client, entry.client_name, entry.outcome,
                            hides_arguments ? WithoutArguments(entry.command) : entry.command});
}

}  // namespace

std::string ListAuditEntries(const Services& services, const Question& question) {
  std::vector<AuditEntry> entries = services.state.counters.audit.NewestFirst();
  std::erase_if(entries, [&](const AuditEntry& entry) {
    return !MatchesEntry(question, entry, /*hides_arguments=*/false);
  });
  if (entries.size() > question.number) entries.resize(question.number);
  return Pack(entries);
}

void TakeAuditEntries(Services& services, const Question& question) {
  for (const std::string& packed : question.texts) {
    if (const auto entries = Unpack<std::vector<AuditEntry>>(packed))
      services.state.counters.audit.Merge(*entries);
  }
}

}  // namespace overview

void commands::OverviewAudit(SessionCall& call) {
  const auto question = overview::WithRowFilter(
      call, {.topic = overview::Question::kAudit, .number = 100}, 2 * AuditTrail::kCommandsMax);
  if (!question) return;
  const bool hides = call.session.origin.http && !call.node.settings().http_console_data;
  overview::ReplyFromNodes<std::vector<AuditEntry>>(
      call, *question, [question = *question, hides](const auto& all, resp::Writer& out) {
        AuditTrail joined;
        for (const auto& answer : all.answers) joined.Merge(answer.part);
        std::vector<AuditEntry> entries = joined.NewestFirst();
        std::erase_if(entries, [&](const AuditEntry& entry) {
          return !overview::MatchesEntry(question, entry, hides);
        });
        if (entries.size() > question.number) entries.resize(question.number);
        overview::MapReply trail(out);
        all.WriteMissing(trail);
        trail.Key("entries").Array(entries.size());
        for (const AuditEntry& entry : entries) overview::WriteAuditEntry(entry, hides, out);
      });
}

}  // namespace server
