#include "server/node/configured_users.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/text.h"
#include "server/platform/acl/sha256.h"

namespace server {
namespace {

constexpr std::string_view kUserRecords = "users/";
constexpr size_t kDigestDigits = 16;

// What the record says about a user. It is empty for one that does not exist.
struct UserDigest {
  std::string rules;
  std::set<std::string> logins;  // The rules "on" and "nopass", and the beginnings of hashes.
};
using UserDigests = std::map<std::string, UserDigest>;

std::string LoginOf(std::string_view rule) { return std::string(rule.substr(0, kDigestDigits)); }

// `rules` come from acl::User::Text.
UserDigest DigestOfUser(std::string_view rules) {
  if (rules.empty()) return {};
  UserDigest digest{acl::Sha256(rules).substr(0, kDigestDigits), {}};
  for (const std::string_view rule : base::Split(rules, ' ')) {
    if (rule == "on" || rule == "nopass" || rule.starts_with('#'))
      digest.logins.insert(LoginOf(rule));
  }
  return digest;
}

UserDigests ParseUserRecord(std::string_view record) {
  UserDigests digests;
  for (const std::string_view line : base::Split(record, '\n')) {
    const std::vector<std::string_view> words = base::Split(line, ' ');
    if (words.size() < 2) continue;
    UserDigest& digest = digests[std::string(words[0])];
    digest.rules = words[1];
    for (size_t i = 2; i < words.size(); ++i) digest.logins.emplace(words[i]);
  }
  return digests;
}

// Returns nullopt if the stored user accepts no login that the edit has revoked. Otherwise it loses
// those and gains the edit's new passwords, but keeps what commands have done to it.
std::optional<std::string> WithLoginsOfEdit(std::string_view stored, const UserDigest& before,
                                            std::string_view rules) {
  if (rules.empty()) return "";
  const UserDigest now = DigestOfUser(rules);
  const auto is_revoked = [&](const std::string& login) {
    return before.logins.contains(login) && !now.logins.contains(login);
  };
  if (std::ranges::none_of(DigestOfUser(stored).logins, is_revoked)) return std::nullopt;
  std::string merged = "off";  // Unless "on" follows.
  for (const std::string_view rule : base::Split(stored, ' ')) {
    if (!is_revoked(LoginOf(rule))) merged.append(" ").append(rule);
  }
  for (const std::string_view rule : base::Split(rules, ' ')) {
    if (rule.starts_with('#') && !before.logins.contains(LoginOf(rule)))
      merged.append(" ").append(rule);
  }
  return merged;
}

bool IsOpenDefault(const ConfiguredUsers::value_type& user) {
  return user.first == acl::kDefaultUser && user.second->enabled() && user.second->no_password();
}

}  // namespace

DefinitionChange RecordOfUsers(const std::string& node, const ConfiguredUsers& users) {
  std::string record = "\n";
  for (const auto& [name, user] : users) {
    const UserDigest digest = DigestOfUser(user->Text());
    record += name + " " + digest.rules;
    for (const std::string& login : digest.logins) record += " " + login;
    record += "\n";
  }
  return {std::string(kUserRecords) + node, std::move(record)};
}

UserEdits FollowConfiguredUsers(const DefinitionSet& present, const std::string& node,
                                const ConfiguredUsers& users,
                                const std::function<bool(std::string_view node)>& is_member) {
  DefinitionChange record = RecordOfUsers(node, users);
  const Definition* const recorded = present.Find(record.name);
  if (recorded == nullptr ? users.empty() : recorded->bytes == record.bytes) return {};
  // An ACL file without any user may have been emptied by mistake.
  if (recorded != nullptr && users.size() == 1 && IsOpenDefault(*users.begin())) return {};
  UserEdits edits{.definitions = {std::move(record)}};
  for (const std::string& name : present.NamesWith(kUserRecords)) {
    const std::string_view owner = std::string_view(name).substr(kUserRecords.size());
    if (owner != node && !is_member(owner)) edits.definitions.push_back({name, std::nullopt});
  }
  if (recorded == nullptr) return edits;

  UserDigests earlier = ParseUserRecord(recorded->bytes);
  // Without any of its users, the node leaves them to the cluster.
  if (users.empty() && earlier.contains(std::string(acl::kDefaultUser))) return edits;
  for (const auto& [name, user] : users) earlier.try_emplace(name);
  for (const auto& [name, before] : earlier) {
    const auto user = users.find(name);
    const std::string rules = user != users.end() ? user->second->Text() : "";
    const UserDigest now = DigestOfUser(rules);
    const std::string defined = std::string(kUserDefinitions) + name;
    const Definition* const stored = present.Find(defined);
    if (now.rules == before.rules || stored == nullptr || stored->bytes == rules) continue;
    const bool opens = user != users.end() ? IsOpenDefault(*user) : name == acl::kDefaultUser;
    const bool follows = !opens && stored->revision <= recorded->revision &&
                         DigestOfUser(stored->bytes).rules == before.rules;
    (follows ? edits.applied : edits.overridden).push_back(name);
    if (opens) continue;
    auto bytes = follows ? rules : WithLoginsOfEdit(stored->bytes, before, rules);
    // Without a password of the default user, perhaps nobody could log in any more.
    if (bytes && (follows || name != acl::kDefaultUser || bytes->find(" #") != std::string::npos))
      edits.definitions.push_back({defined, std::move(bytes)});
  }
  return edits;
}

}  // namespace server
