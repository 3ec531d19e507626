#include "server/commands/observing/auditing.h"

#include <algorithm>
#include <deque>
#include <ranges>
#include <vector>

#include "base/ascii.h"
#include "resp/split_args.h"
#include "server/commands/observing/secrets.h"
#include "server/commands/overview/wording.h"
#include "server/platform/config/setting_table.h"

namespace server::commands {
namespace {

using AuditedArgs = std::span<const std::string_view>;

constexpr size_t kAuditedWordBytesMax = 128;
constexpr size_t kAuditedLineBytesMax = 256;

// A password that lacks its `>` is none of these. Several rules may be quoted as one by mistake.
bool IsHarmlessRule(std::string_view rule) {
  if (rule.find_first_of("><#!") != std::string_view::npos) return false;
  constexpr std::string_view kWords[] = {
      "on",        "off",         "nopass",      "resetpass",  "reset",         "allkeys",
      "resetkeys", "allchannels", "allcommands", "nocommands", "resetchannels", "clearselectors"};
  const auto is_rule = [rule](std::string_view word) { return base::EqualsIgnoreCase(rule, word); };
  return rule.find_first_of("+-~%&(") == 0 || std::ranges::any_of(kWords, is_rule);
}

// A misspelt name may be that of a secret, or the secret itself.
void HideUnlessPlainSettings(std::span<std::string_view> pairs) {
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const bool is_known = FindSetting(pairs[i]) != nullptr;
    if (i + 1 < pairs.size() && (!is_known || IsSecretSetting(pairs[i]))) pairs[i + 1] = kRedacted;
    if (!is_known) pairs[i] = kRedacted;
  }
}

// `args` follow the name of the command and of its subcommand.
std::vector<std::string_view> HarmlessArgs(std::string_view name, AuditedArgs args) {
  std::vector<std::string_view> shown(std::from_range,
                                      args.first(std::min(args.size(), kAuditedLineBytesMax)));
  if (name == "acl|setuser") {
    std::string_view& user = shown.front();
    if (user.find_first_of("><#!") == 0 || user.contains(' ')) user = kRedacted;  // It is no name.
    for (std::string_view& rule : std::span(shown).subspan(1)) {
      if (!IsHarmlessRule(rule)) rule = kRedacted;
    }
  } else if (name == "config|set" || name == "config|setlocal") {
    HideUnlessPlainSettings(shown);
  } else if (name == "config|setnode") {
    HideUnlessPlainSettings(std::span(shown).subspan(1));
  } else if (name == "function|load") {
    const std::string_view code = args.back();  // Its first line names the library.
    shown = {code.starts_with("#!") ? code.substr(0, code.find_first_of("\n\\")) : kRedacted};
  } else if (name == "function|restore") {
    shown.front() = kRedacted;
  } else if (name == "psync") {
    shown.clear();
  } else if (name.starts_with("keyspace|")) {
    shown.erase(shown.begin());  // Without their cursors, the calls of one walk make one entry.
  }
  return shown;
}

void AppendAuditedWord(std::string_view word, std::string& line) {
  const auto is_plain = [](char c) { return c > ' ' && c < '\x7f' && c != '"' && c != '\''; };
  const std::string_view start = word.substr(0, kAuditedWordBytesMax);
  if (!start.empty() && std::ranges::all_of(start, is_plain)) {
    line += start;
  } else {
    resp::AppendQuoted(start, line);
  }
  if (start.size() < word.size()) line += "...";
}

AuditEntry AuditEntryHere(const ShardState& state) {
  const ClusterNode* const self = state.topology->Find(state.topology->self);
  const auto now_ms = static_cast<uint64_t>(state.time.wall_ms);
  return {.time_ms = now_ms,
          .node = state.clustered() && self != nullptr ? overview::DisplayName(*self) : "",
          .last_ms = now_ms,
          .moment = state.counters.clock.Now(state.time.wall_ms)};
}

}  // namespace

std::string AuditedText(const Command& command, AuditedArgs args) {
  std::string line = base::ToUpper(command.name);
  std::ranges::replace(line, '|', ' ');
  const size_t name_words = command.name.contains('|') ? 2 : 1;
  for (const std::string_view word : HarmlessArgs(command.name, args.subspan(name_words))) {
    line += ' ';
    AppendAuditedWord(word, line);
    if (line.size() > kAuditedLineBytesMax) return line.substr(0, kAuditedLineBytesMax) + "...";
  }
  return line;
}

AuditEntry AuditEntryOf(const ShardState& state, const Session* session, const Command& command,
                        AuditedArgs args) {
  AuditEntry entry = AuditEntryHere(state);
  if (command.verb() == Verb::kFlushAll || command.verb() == Verb::kFlushDatabase)
    entry.kind = AuditEntry::kFlush;
  // Programs name a node by its id, which says nothing to a reader once the node is gone.
  std::vector<std::string_view> words(std::from_range, args);
  std::deque<std::string> names;
  for (std::string_view& word : words | std::views::take(kAuditedLineBytesMax)) {
    const auto node = std::ranges::find(state.topology->nodes, word, &ClusterNode::name);
    if (state.clustered() && node != state.topology->nodes.end())
      word = names.emplace_back(overview::DisplayName(*node));
  }
  entry.command = AuditedText(command, words);
  if (session == nullptr) return entry;
  entry.user = session->login.user.substr(0, kAuditedWordBytesMax);
  entry.client = session->origin.address;
  entry.client_name = session->info.name.substr(0, kAuditedWordBytesMax);
  entry.database = static_cast<uint64_t>(session->database);
  return entry;
}

void AuditDenial(const ShardState& state, const Session& session, const Command& command,
                 AuditedArgs args) {
  if (!IsAudited(command)) return;
  AuditEntry entry = AuditEntryOf(state, &session, command, args);
  entry.kind = AuditEntry::kRefusal;
  entry.outcome = "NOPERM";
  state.counters.audit.Add(std::move(entry));
}

// The name of an unknown user may be a password in the wrong place.
void AuditRefusedLogin(const ShardState& state, const RefusedLogin& login) {
  AuditEntry entry = AuditEntryHere(state);
  entry.kind = AuditEntry::kRefusal;
  if (state.users->Find(login.user) != nullptr)
    entry.user = login.user.substr(0, kAuditedWordBytesMax);
  entry.client = login.address;
  entry.client_name = login.client_name.substr(0, kAuditedWordBytesMax);
  entry.command = "AUTH";
  entry.outcome = "WRONGPASS";
  state.counters.audit.Add(std::move(entry));
}

}  // namespace server::commands
