#include "server/commands/setting_definitions.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "resp/split_args.h"

namespace server::commands {
namespace {

constexpr std::string_view kConfiguredDefinitions = "configured/";

using Words = std::vector<std::string>;
using ValuesByNode = std::map<std::string, SettingValues>;

void AppendWord(std::string_view word, std::string& text) {
  if (!text.empty()) text.push_back(' ');
  resp::AppendQuoted(word, text);
}

// Calls `visit` with the rest of the name, the words and the revision of each definition.
template <typename Visit>
void ForEachDefinition(const DefinitionSet& definitions, std::string_view prefix,
                       const Visit& visit) {
  for (auto at = definitions.all.lower_bound(prefix);
       at != definitions.all.end() && at->first.starts_with(prefix); ++at) {
    visit(at->first.substr(prefix.size()), resp::SplitArgs(at->second.bytes).value_or(Words()),
          at->second.revision);
  }
}

ValuesByNode ConfiguredIn(const DefinitionSet& definitions) {
  ValuesByNode nodes;
  ForEachDefinition(definitions, kConfiguredDefinitions,
                    [&](const std::string& node, const Words& words, uint64_t /*revision*/) {
                      SettingValues& values = nodes[node];
                      for (size_t i = 0; i + 1 < words.size(); i += 2)
                        values[words[i]] = words[i + 1];
                    });
  return nodes;
}

std::string VotesOn(std::string_view topic) { return "vote/" + std::string(topic) + "/"; }
std::string AgreementOn(std::string_view topic) { return "agreed/" + std::string(topic); }

bool Says(const DefinitionSet& definitions, const std::string& name, std::string_view word) {
  const Definition* found = definitions.Find(name);
  return found != nullptr && found->bytes == word;
}

std::optional<std::string> Encode(const SettingValues& configured) {
  if (configured.empty()) return std::nullopt;
  std::string text;
  for (const auto& [name, value] : configured) {
    AppendWord(name, text);
    AppendWord(value, text);
  }
  return text;
}

}  // namespace

SharedValues SharedValuesIn(const DefinitionSet& definitions) {
  SharedValues values;
  ForEachDefinition(definitions, kSettingDefinitions,
                    [&](const std::string& name, const Words& words, uint64_t revision) {
                      if (words.empty()) return;
                      values[name] = {words[0], {words.begin() + 1, words.end()}, revision};
                    });
  return values;
}

bool Overrides(const SharedValue& shared, std::string_view name, const SettingValues& configured) {
  const auto own = configured.find(name);
  return own == configured.end() || shared.overridden.contains(own->second);
}

std::vector<DefinitionChange> ShareValues(const DefinitionSet& present, const SettingValues& values,
                                          const SettingValues& configured) {
  ValuesByNode nodes = ConfiguredIn(present);
  nodes[""] = configured;  // This node's record may be on its way.
  std::vector<DefinitionChange> changes;
  for (const auto& [name, value] : values) {
    std::set<std::string> overridden;
    for (const auto& [node, its_values] : nodes) {
      if (const auto its = its_values.find(name); its != its_values.end())
        overridden.insert(its->second);
    }
    std::string text;
    AppendWord(value, text);
    for (const std::string& other : overridden) AppendWord(other, text);
    changes.push_back({std::string(kSettingDefinitions) + name, std::move(text)});
  }
  return changes;
}

std::vector<DefinitionChange> RecordConfigured(const DefinitionSet& present,
                                               const std::string& node,
                                               const SettingValues& configured,
                                               const std::set<std::string>& members) {
  std::vector<DefinitionChange> changes;
  ValuesByNode nodes = ConfiguredIn(present);
  for (const auto& [other, its_values] : nodes) {
    if (!members.contains(other))
      changes.push_back({std::string(kConfiguredDefinitions) + other, std::nullopt});
  }
  if (std::exchange(nodes[node], configured) != configured)
    changes.push_back({std::string(kConfiguredDefinitions) + node, Encode(configured)});
  for (const auto& shared : SharedValuesIn(present)) {
    const bool is_used = std::ranges::any_of(members, [&](const std::string& member) {
      return Overrides(shared.second, shared.first, nodes[member]);
    });
    if (!is_used)
      changes.push_back({std::string(kSettingDefinitions) + shared.first, std::nullopt});
  }
  return changes;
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
