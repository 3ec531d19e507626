#include "server/node/loaded_users.h"

#include <algorithm>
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
  // The file may have been emptied by mistake.
  const bool is_open = file.default_user()->enabled() && file.default_user()->no_password();
  const auto is_default = [](const auto& each) { return each.first == acl::kDefaultUser; };
  if (is_open && std::ranges::all_of(file.all(), is_default)) return {};
  std::vector<DefinitionChange> changes;
  std::string record = node;
  const std::string_view lines = std::string_view(before->bytes).substr(node.size() + 1);
  for (const std::string_view line : base::Split(lines, '\n')) {
    const std::string name(line.substr(line.find(' ') + 1));
    const std::string defined = std::string(kUserDefinitions) + name;
    const Definition* const loaded = present.Find(defined);
    if (loaded == nullptr || loaded->revision > before->revision) continue;
    const acl::UserPtr user = file.Find(name);
    const std::string rules = user != nullptr ? user->Text() : "";
    const bool follows =
        line != LineOfLoaded(name, rules) && !(is_open && name == acl::kDefaultUser);
    record += "\n" + (follows ? LineOfLoaded(name, rules) : std::string(line));
    if (follows) changes.push_back({defined, rules});
  }
  if (!changes.empty()) changes.push_back({kLoadDefinition, std::move(record)});
  return changes;
}

}  // namespace server
