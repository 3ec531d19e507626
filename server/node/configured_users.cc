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
  std::string rights;
  std::set<std::string> logins;  // The rules "on" and "nopass", and the beginnings of hashes.
};
using UserDigests = std::map<std::string, UserDigest>;

std::string LoginOf(std::string_view rule) { return std::string(rule.substr(0, kDigestDigits)); }

bool IsLogin(std::string_view rule) {
  return rule == "on" || rule == "nopass" || rule.starts_with('#');
}

// acl::User::Text has a user's flags and passwords first, and then the rights.
std::string_view RightsIn(std::string_view rules) {
  for (;;) {
    const std::string_view rule = rules.substr(0, rules.find(' '));
    if (!IsLogin(rule) && rule != "off" && rule != "sanitize-payload" &&
        rule != "skip-sanitize-payload")
      return rules;
    base::TakePart(rules, ' ');
  }
}

std::string_view LoginsIn(std::string_view rules) {
  return rules.substr(0, rules.size() - RightsIn(rules).size());
}

// `rules` come from acl::User::Text.
UserDigest DigestOfUser(std::string_view rules) {
  if (rules.empty()) return {};
  UserDigest digest{.rules = acl::Sha256(rules).substr(0, kDigestDigits),
                    .rights = acl::Sha256(RightsIn(rules)).substr(0, kDigestDigits),
                    .logins = {}};
  for (const std::string_view rule : base::Split(LoginsIn(rules), ' ')) {
    if (IsLogin(rule)) digest.logins.insert(LoginOf(rule));
  }
  return digest;
}

UserDigests ParseUserRecord(std::string_view record) {
  UserDigests digests;
  for (const std::string_view line : base::Split(record, '\n')) {
    const std::vector<std::string_view> words = base::Split(line, ' ');
    if (words.size() < 3) continue;
    UserDigest& digest = digests[std::string(words[0])];
    digest.rules = words[1];
    digest.rights = words[2];
    for (size_t i = 3; i < words.size(); ++i) digest.logins.emplace(words[i]);
  }
  return digests;
}

// The stored user loses the logins that the edit has revoked, and then gains the edit's new
// passwords. It keeps what commands have done to it. The result ends with a space.
std::string LoginsAfterEdit(std::string_view stored, const UserDigest& before,
                            std::string_view rules) {
  const UserDigest now = DigestOfUser(rules);
  const auto is_revoked = [&](const std::string& login) {
    return before.logins.contains(login) && !now.logins.contains(login);
  };
  if (std::ranges::none_of(DigestOfUser(stored).logins, is_revoked))
    return std::string(LoginsIn(stored));
  std::string merged = "off ";  // Unless "on" follows.
  for (const std::string_view rule : base::Split(LoginsIn(stored), ' ')) {
    if (!is_revoked(LoginOf(rule))) merged.append(rule).append(" ");
  }
  for (const std::string_view rule : base::Split(LoginsIn(rules), ' ')) {
    if (rule.starts_with('#') && !before.logins.contains(LoginOf(rule)))
      merged.append(rule).append(" ");
  }
  return merged;
}

struct LaterRecord {  // Of another node, since this one's.
  uint64_t revision = 0;
  UserDigests users;
};
using Records = std::vector<LaterRecord>;

struct Edit {
  const std::string& name;
  const UserDigest& before;
  std::string_view rules;
};

// Whether another node has brought the same rights, and a command has changed the user since.
bool WasTakenBack(const Definition& stored, const Edit& edit, const Records& records) {
  const std::string rights = DigestOfUser(edit.rules).rights;
  return std::ranges::any_of(records, [&](const LaterRecord& record) {
    const auto user = record.users.find(edit.name);
    return record.revision < stored.revision && user != record.users.end() &&
           user->second.rights == rights;
  });
}

// For a stored user that commands have changed too.
std::string MergeEdit(const Definition& user, const Edit& edit, const Records& records) {
  const std::string& stored = user.bytes;
  if (edit.rules.empty() || stored.empty()) return "";
  std::string logins = LoginsAfterEdit(stored, edit.before, edit.rules);
  // Without a password of the default user, perhaps nobody could log in any more.
  if (edit.name == acl::kDefaultUser && logins.find('#') == std::string::npos)
    logins = LoginsIn(stored);
  const bool takes_rights =
      DigestOfUser(stored).rights == edit.before.rights && !WasTakenBack(user, edit, records);
  return logins.append(RightsIn(takes_rights ? edit.rules : stored));
}

bool IsOpenDefault(const ConfiguredUsers::value_type& user) {
  return user.first == acl::kDefaultUser && user.second->enabled() && user.second->no_password();
}

}  // namespace

DefinitionChange RecordOfUsers(const std::string& node, const ConfiguredUsers& users) {
  std::string record = "\n";
  for (const auto& [name, user] : users) {
    const UserDigest digest = DigestOfUser(user->Text());
    record += name + " " + digest.rules + " " + digest.rights;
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
  Records records;
  for (const std::string& name : present.NamesWith(kUserRecords)) {
    const Definition& other = *present.Find(name);
    if (recorded != nullptr && other.revision > recorded->revision)
      records.push_back({other.revision, ParseUserRecord(other.bytes)});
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
    std::string bytes = follows ? rules : MergeEdit(*stored, {name, before, rules}, records);
    if (bytes != stored->bytes) edits.definitions.push_back({defined, std::move(bytes)});
  }
  return edits;
}

}  // namespace server
