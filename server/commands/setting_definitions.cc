#include "server/commands/setting_definitions.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "resp/split_args.h"
#include "server/platform/config/setting_table.h"

namespace server::commands {
namespace {

std::string VotesOn(std::string_view topic) { return "vote/" + std::string(topic) + "/"; }
std::string AgreementOn(std::string_view topic) { return "agreed/" + std::string(topic); }

bool Says(const DefinitionSet& definitions, const std::string& name, std::string_view word) {
  const Definition* found = definitions.Find(name);
  return found != nullptr && found->bytes == word;
}

}  // namespace

SharedValues SharedValuesIn(const DefinitionSet& definitions) {
  SharedValues values;
  for (const std::string& name : definitions.NamesWith(kSettingDefinitions)) {
    const std::string setting = name.substr(kSettingDefinitions.size());
    // An earlier release may have stored a setting that has been removed since.
    if (const Setting* row = FindSetting(setting); row != nullptr && row->is_refused()) continue;
    const Definition& stored = *definitions.Find(name);
    const auto words = resp::SplitArgs(stored.bytes);
    if (words && !words->empty()) values[setting] = {words->front(), stored.revision};
  }
  return values;
}

DefinitionChange ShareValue(std::string_view name, std::string_view value) {
  std::string text;
  resp::AppendQuoted(value, text);
  return {std::string(kSettingDefinitions).append(name), std::move(text)};
}

std::optional<std::string> PasswordIn(
    const std::vector<std::pair<std::string, std::string>>& pairs) {
  for (const auto& [name, value] : pairs) {
    if (FindSetting(name) == FindSetting("requirepass")) return value;
  }
  return std::nullopt;
}

std::vector<DefinitionChange> RecordVote(const DefinitionSet& present, const Vote& vote,
                                         const std::set<std::string>& members) {
  const std::string prefix = VotesOn(vote.topic);
  const std::vector<std::string> names = present.NamesWith(prefix);
  std::vector<DefinitionChange> changes;
  if (names.empty() && !vote.is_yes) return changes;
  for (const std::string& name : names) {
    if (!members.contains(name.substr(prefix.size()))) changes.push_back({name, std::nullopt});
  }
  const std::string word = vote.is_yes ? "yes" + vote.detail : "no";
  if (!Says(present, prefix + vote.node, word)) changes.push_back({prefix + vote.node, word});
  const bool is_unanimous = std::ranges::all_of(members, [&](const std::string& member) {
    return member == vote.node || Says(present, prefix + member, word);
  });
  if (is_unanimous && !Says(present, AgreementOn(vote.topic), word))
    changes.push_back({AgreementOn(vote.topic), word});
  return changes;
}

std::optional<bool> OutcomeOfVotes(const DefinitionSet& definitions, std::string_view topic) {
  if (const Definition* agreed = definitions.Find(AgreementOn(topic)))
    return agreed->bytes.starts_with("yes");
  for (const std::string& name : definitions.NamesWith(VotesOn(topic))) {
    if (Says(definitions, name, "no")) return false;
  }
  return std::nullopt;
}

}  // namespace server::commands
