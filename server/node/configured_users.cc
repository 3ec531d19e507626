#include "server/node/configured_users.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "server/commands/file_records.h"
#include "server/platform/acl/sha256.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

bool NamesDefaultUser(const UserFile& file) {
  const auto is_default = [](const auto& line) { return line[0] == acl::kDefaultUser; };
  const auto has_default = [](std::string_view line) {
    const std::vector<std::string_view> words = base::Split(base::Trim(line), ' ');
    return words.size() > 1 && words[1] == acl::kDefaultUser;
  };
  return std::ranges::any_of(file.lines, is_default) ||
         std::ranges::any_of(base::Split(file.text, '\n'), has_default);
}

}  // namespace

tl::expected<acl::Users, std::string> UsersIn(const UserFile& file, acl::CataloguePtr commands) {
  acl::Users users(std::move(commands), file.all_channels);
  users.SetDefaultPassword(file.requirepass);
  for (const std::vector<std::string>& line : file.lines) {
    std::vector<std::string_view> rules(line.begin(), line.end());
    rules[0] = "reset";
    const std::string error = users.Set(line[0], rules);
    if (!error.empty()) return tl::unexpected("user '" + line[0] + "': " + error);
  }
  if (!file.path.empty()) {
    std::string errors = acl::ReadUsers(file.text, file.path, users);
    if (!errors.empty()) return tl::unexpected(std::move(errors));
  }
  if (file.in_cluster && users.default_user()->no_password())
    users.SetDefaultPassword(file.requirepass);
  return users;
}

FileEntries EntriesIn(const UserFile& file, const acl::Users& users) {
  FileEntries entries;
  for (const auto& [name, user] : users.all())
    entries.emplace(std::string(kUserDefinitions) + name, user->Text());
  if (NamesDefaultUser(file)) return entries;
  entries.erase(std::string(kDefaultUserEntry));
  if (!file.requirepass.empty())
    entries.emplace(commands::kPasswordEntry, acl::Sha256(file.requirepass));
  return entries;
}

acl::User StoredUser(const std::string& name, std::string_view rules, const acl::Users& among) {
  acl::User user(name, among.commands(), /*all_channels=*/false);
  for (const std::string& rule : acl::JoinSelectors(base::Split(rules, ' ')).rules) {
    const std::string_view why = user.Apply(rule);
    if (!why.empty()) logging::Warn("user {}: rule '{}' is left out: {}", name, rule, why);
  }
  return user;
}

}  // namespace server
