#include "server/node/loaded_users.h"

#include <string_view>
#include <utility>

#include "base/text.h"
#include "server/platform/acl/sha256.h"

namespace server {
namespace {

constexpr char kLoadDefinition[] = "aclfile";

std::string LineOfLoaded(const std::string& name, std::string_view rules) {
  return acl::Sha256(rules) + " " + name;
}

}  // namespace

DefinitionChange RecordOfLoad(const std::string& node, const acl::Users& file) {
  std::string record = node;
  for (const auto& [name, user] : file.all()) record += "\n" + LineOfLoaded(name, user->Text());
  return {kLoadDefinition, std::move(record)};
}

std::vector<DefinitionChange> FollowUserFile(const DefinitionSet& present, const std::string& node,
                                             const acl::Users& file) {
  const Definition* const before = present.Find(kLoadDefinition);
  if (before == nullptr || !before->bytes.starts_with(node + "\n")) return {};
  std::vector<DefinitionChange> changes;
  std::string record = node;
  const std::string_view lines = std::string_view(before->bytes).substr(node.size() + 1);
  for (const std::string_view line : base::Split(lines, '\n')) {
    const std::string name(line.substr(line.find(' ') + 1));
    const std::string defined = std::string(kUserDefinitions) + name;
    const Definition* const loaded = present.Find(defined);
    const acl::UserPtr user = file.Find(name);
    const std::string rules = user != nullptr ? user->Text() : "";
    const bool is_edited = line != LineOfLoaded(name, rules);
    // The file may have been emptied by mistake.
    if (is_edited && user == file.default_user() && user->enabled() && user->no_password())
      return {};
    const bool follows =
        is_edited && loaded != nullptr && line == LineOfLoaded(name, loaded->bytes);
    record += "\n" + (follows ? LineOfLoaded(name, rules) : std::string(line));
    if (follows) changes.push_back({defined, rules});
  }
  if (!changes.empty()) changes.push_back({kLoadDefinition, std::move(record)});
  return changes;
}

}  // namespace server
