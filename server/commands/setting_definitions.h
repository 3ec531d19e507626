// The definitions of shared settings, and how they rank against a node's own configuration
// (docs/internals/definitions.md). They consist of quoted words, as in a configuration file:
//
//   setting/<name>         the value | each configured value that it overrides
//   configured/<node id>   name | value, for each shared setting in that node's configuration
//   vote/<topic>/<node id> "yes" or "no", from that node's configuration
//   agreed/<topic>         the last vote that all members had in common
//
// A node whose configured value is not overridden got it later, and uses it.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/definition_set.h"
#include "server/platform/config/setting_table.h"

namespace server::commands {

inline constexpr std::string_view kSettingDefinitions = "setting/";

struct SharedValue {
  std::string value;
  std::set<std::string> overridden;
  uint64_t revision = 0;
};
using SharedValues = std::map<std::string, SharedValue, std::less<>>;  // By the setting's name.

SharedValues SharedValuesIn(const DefinitionSet& definitions);  // Skips malformed definitions.

// Whether a node that starts with `configured` uses the shared value of the setting `name`.
bool Overrides(const SharedValue& shared, std::string_view name, const SettingValues& configured);

// CONFIG SET, on a node with `configured`.
std::vector<DefinitionChange> ShareValues(const DefinitionSet& present, const SettingValues& values,
                                          const SettingValues& configured);

// Records the configuration of `node`, and removes the records of former members. Also removes the
// shared values that override the configuration of no member any more. Empty if nothing changes.
std::vector<DefinitionChange> RecordConfigured(const DefinitionSet& present,
                                               const std::string& node,
                                               const SettingValues& configured,
                                               const std::set<std::string>& members);

inline constexpr std::string_view kIsCacheTopic = "cache";
inline constexpr std::string_view kHasSecretTopic = "secret";

struct Vote {
  std::string_view topic;
  std::string node;
  bool is_yes = false;
  std::string detail = {};  // It follows "yes", and the members must agree on it too.
};
// Empty if nothing changes. Nobody votes on a topic until some member votes yes.
std::vector<DefinitionChange> RecordVote(const DefinitionSet& present, const Vote& vote,
                                         const std::set<std::string>& members);
// Before the first agreement, one vote against decides. Without such a vote it is nullopt.
std::optional<bool> OutcomeOfVotes(const DefinitionSet& definitions, std::string_view topic);

}  // namespace server::commands
