// The definitions of shared settings and of votes (docs/internals/definitions.md):
//
//   setting/<name>         the value, as a quoted word
//   vote/<topic>/<node id> "yes" or "no", from that node's configuration
//   agreed/<topic>         the last vote that all members had in common
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/api/definition_set.h"

namespace server::commands {

inline constexpr std::string_view kSettingDefinitions = "setting/";

struct SharedValue {
  std::string value;
  uint64_t revision = 0;
};
using SharedValues = std::map<std::string, SharedValue, std::less<>>;  // By the setting's name.

SharedValues SharedValuesIn(const DefinitionSet& definitions);  // Skips malformed definitions.

DefinitionChange ShareValue(std::string_view name, std::string_view value);
// The value that the pairs of a CONFIG SET give `requirepass`. The default user stores its hash.
std::optional<std::string> PasswordIn(
    const std::vector<std::pair<std::string, std::string>>& pairs);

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
