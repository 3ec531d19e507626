#include "server/platform/acl/selector.h"

#include <algorithm>

#include "base/ascii.h"
#include "server/platform/config/glob.h"

namespace server::acl {
namespace {

constexpr uint8_t kAnyAccess = kReads | kWrites;

// Redis's error texts (acl.c, ACLSetUserStringError).
constexpr std::string_view kUnknownCommand = "Unknown command or category name in ACL";
constexpr std::string_view kSyntaxError = "Syntax error";
constexpr std::string_view kAllKeysAlready =
    "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have "
    "any effect. Try 'resetkeys' to start with an empty list of patterns";
constexpr std::string_view kAllChannelsAlready =
    "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not "
    "have any effect. Try 'resetchannels' to start with an empty list of channels";
constexpr std::string_view kFirstArgumentOfSubcommand =
    "Allowing first-arg of a subcommand is not supported";
constexpr std::string_view kNoDatabaseRules =
    "Limiting a user to some databases is not supported. Use key patterns, or '-select'";

// Parses "R", "W" or "RW", ignoring case. Returns 0 for anything else.
uint8_t AccessOf(std::string_view letters) {
  uint8_t access = 0;
  for (const char letter : letters) {
    const uint8_t one = letter == 'R' || letter == 'r'   ? kReads
                        : letter == 'W' || letter == 'w' ? kWrites
                                                         : 0;
    if (one == 0 || (access & one) != 0) return 0;
    access |= one;
  }
  return access;
}

}  // namespace

bool HasSpaces(std::string_view text) {
  return std::any_of(text.begin(), text.end(),
                     [](char c) { return c == ' ' || (c >= '\t' && c <= '\r') || c == '\0'; });
}

std::string_view Selector::Apply(const Catalogue& commands, std::string_view rule) {
  const std::string word = base::ToLower(rule);
  if (word == "allkeys" || word == "~*" || word == "resetkeys") {
    all_keys_ = word != "resetkeys";
    keys_.Clear();
  } else if (word == "allchannels" || word == "&*" || word == "resetchannels") {
    all_channels_ = word != "resetchannels";
    channels_.Clear();
  } else if (word == "allcommands" || word == "+@all") {
    SetAll(true);
  } else if (word == "nocommands" || word == "-@all") {
    SetAll(false);
  } else if (word.starts_with('~') || word.starts_with('%')) {
    return AddKeys(rule);
  } else if (word.starts_with('&')) {
    return AddChannels(rule);
  } else if (word.starts_with('+') || word.starts_with('-')) {
    if (const std::string_view why = ChangeCommands(commands, rule); !why.empty()) return why;
    NoteCommandRule(word);
  } else if (word == "resetdbs" || word.starts_with("db=")) {
    return kNoDatabaseRules;
  } else if (word != "alldbs") {  // Valkey writes it for every user without such a limit.
    return kSyntaxError;
  }
  return {};
}

std::string_view Selector::AddKeys(std::string_view rule) {
  if (all_keys_) return kAllKeysAlready;
  uint8_t access = kAnyAccess;
  const size_t tilde = std::min(rule.find('~'), rule.size());  // "%R" means "%R~".
  if (rule.starts_with('%')) access = AccessOf(rule.substr(1, tilde - 1));
  if (access == 0) return kSyntaxError;
  const std::string_view glob = rule.substr(std::min(tilde + 1, rule.size()));
  if (HasSpaces(glob)) return kSyntaxError;
  keys_.Add(glob, access);
  return {};
}

std::string_view Selector::AddChannels(std::string_view rule) {
  if (all_channels_) return kAllChannelsAlready;
  const std::string_view glob = rule.substr(1);
  if (HasSpaces(glob)) return kSyntaxError;
  channels_.Add(glob);
  return {};
}

std::string_view Selector::ChangeCommands(const Catalogue& commands, std::string_view rule) {
  const bool allowed = rule[0] == '+';
  const std::string_view name = rule.substr(1);
  if (name.starts_with('@')) {
    if (!commands.CategoryBit(name.substr(1))) return kUnknownCommand;
    const CommandBits in = commands.InCategory(name.substr(1));
    for (size_t id = 0; id < commands.commands().size(); ++id) {
      if (in[id]) Set(commands, static_cast<CommandId>(id), allowed);
    }
    return {};
  }
  if (allowed && name.find('|') != std::string_view::npos) {
    return AllowFirstArgument(commands, name);
  }
  const auto id = commands.Find(name);
  if (!id) return kUnknownCommand;
  Set(commands, *id, allowed);
  return {};
}

// "config|get" names a subcommand; "select|0" the first argument of a command that has none.
std::string_view Selector::AllowFirstArgument(const Catalogue& commands, std::string_view name) {
  const size_t bar = name.rfind('|');
  const auto id = commands.Find(name.substr(0, bar));
  if (!id) return kUnknownCommand;
  if (commands[*id].container) return kFirstArgumentOfSubcommand;
  const std::string_view argument = name.substr(bar + 1);
  if (argument.empty() || HasSpaces(argument)) return kSyntaxError;
  if (!commands[*id].subcommands.empty()) {
    const auto subcommand = commands.Find(name);
    if (!subcommand) return kUnknownCommand;
    Set(commands, *subcommand, true);
    return {};
  }
  first_arguments_[*id].Add(base::ToLower(argument));
  return {};
}

void Selector::SetAll(bool allowed) {
  allowed ? allowed_.set() : allowed_.reset();
  all_commands_ = from_all_ = allowed;
  first_arguments_.clear();
  command_rules_.Clear();
}

void Selector::Set(const Catalogue& commands, CommandId id, bool allowed) {
  allowed_.set(id, allowed);
  for (const CommandId subcommand : commands[id].subcommands) allowed_.set(subcommand, allowed);
  all_commands_ = all_commands_ && allowed;
  first_arguments_.erase(id);
}

bool Selector::AllowsCommand(const Attempt& attempt, const CommandEntry& entry) const {
  const auto is_named = [&] {
    const auto rule = command_rules_.by_text().find(entry.name);
    return rule != command_rules_.by_text().end() && rule->second.flags != 0;
  };
  const bool lacks_original = entry.original && !allowed_[*entry.original] && !is_named();
  if ((allowed_[attempt.command] && !lacks_original) || entry.always_allowed) return true;
  const auto found = first_arguments_.find(attempt.command);
  if (found == first_arguments_.end() || attempt.args.size() < 2) return false;
  return found->second.Contains(base::ToLower(attempt.args[1]));
}

bool Selector::AllowsKey(std::string_view key, const KeyUse& use) const {
  return all_keys_ || std::ranges::any_of(keys_.by_text(), [&](const auto& pattern) {
           const auto& [glob, rule] = pattern;
           if ((rule.flags & use.access) != use.access || !GlobMatch(glob, key)) return false;
           // A final star matches whatever follows, unless it is escaped and so matches no space.
           return !use.is_prefix ||
                  (glob.ends_with('*') && GlobMatch(glob, std::string(key) + ' '));
         });
}

bool Selector::AllowsAllKeys(uint8_t access) const {
  const auto star = keys_.by_text().find("*");
  return all_keys_ || (star != keys_.by_text().end() && (star->second.flags & access) == access);
}

bool Selector::AllowsSomeKeys(uint8_t access) const {
  return all_keys_ || std::ranges::any_of(keys_.by_text(), [access](const auto& pattern) {
           return (pattern.second.flags & access) == access;
         });
}

bool Selector::AllowsChannel(std::string_view channel, bool is_pattern) const {
  if (all_channels_) return true;
  if (is_pattern) return channels_.Contains(channel);
  return std::ranges::any_of(
      channels_.by_text(), [&](const auto& pattern) { return GlobMatch(pattern.first, channel); });
}

Verdict Selector::Check(const Catalogue& commands, const Attempt& attempt) const {
  const CommandEntry& entry = commands[attempt.command];
  if (!AllowsCommand(attempt, entry)) return {Denied::kCommand};
  for (const KeyUse& key : attempt.keys) {
    if (!AllowsKey(attempt.args[key.index], key)) return {Denied::kKey, key.index};
  }
  if (entry.channels == Channels::kNone) return {};
  const size_t end = entry.channels == Channels::kFirst ? std::min<size_t>(attempt.args.size(), 2)
                                                        : attempt.args.size();
  for (size_t i = 1; i < end; ++i) {
    if (!AllowsChannel(attempt.args[i], entry.channels == Channels::kPatterns)) {
      return {Denied::kChannel, i};
    }
  }
  return {};
}

// A rule decides anew about all that an earlier rule of the same name covers, and a rule for a
// command about its subcommands and first arguments. So those rules are dropped.
void Selector::NoteCommandRule(std::string_view rule) {
  const std::string name(rule.substr(1));
  command_rules_.Remove(name);
  command_rules_.RemoveWithPrefix(name + "|");
  command_rules_.Add(name, rule[0] == '+' ? 1 : 0);
}

std::string Selector::CommandsText() const {
  std::string text = from_all_ ? "+@all" : "-@all";
  for (const auto* rule : command_rules_.InOrder())
    text.append(rule->second.flags != 0 ? " +" : " -").append(rule->first);
  return text;
}

std::string Selector::KeysText() const {
  if (all_keys_) return "~*";
  std::string text;
  for (const auto* pattern : keys_.InOrder()) {
    const uint8_t access = pattern->second.flags;
    if (!text.empty()) text += ' ';
    text += access == kReads ? "%R~" : access == kWrites ? "%W~" : "~";
    text += pattern->first;
  }
  return text;
}

std::string Selector::ChannelsText() const {
  if (all_channels_) return "&*";
  std::string text;
  for (const auto* pattern : channels_.InOrder())
    text += (text.empty() ? "&" : " &") + pattern->first;
  return text;
}

std::string Selector::Text() const {
  const auto with_space = [](const std::string& text) { return text.empty() ? text : text + " "; };
  return with_space(KeysText()) + (all_channels_ ? "" : "resetchannels ") +
         with_space(ChannelsText()) + CommandsText();
}

}  // namespace server::acl
