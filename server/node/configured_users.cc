#include "server/node/configured_users.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "base/text.h"
#include "server/commands/file_records.h"
#include "server/platform/acl/sha256.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

// `words` are a user's name and rules. A rule may be in error under the other `all_channels`, as a
// channel is after all channels, and then changes nothing.
std::string TextOfLine(std::span<const std::string_view> words, const acl::CataloguePtr& commands,
                       bool all_channels) {
  acl::User user(std::string(words.front()), commands, all_channels);
  for (const std::string& rule : acl::JoinSelectors(words.subspan(1)).rules) (void)user.Apply(rule);
  return user.Text();
}

// The digest covers what the line means under both values of acl-pubsub-default. Release 0.4.0 has
// recorded only one of them.
FileEntry EntryOfLine(std::span<const std::string_view> words, const acl::CataloguePtr& commands,
                      bool all_channels) {
  const std::string narrow = TextOfLine(words, commands, /*all_channels=*/false);
  const std::string wide = TextOfLine(words, commands, /*all_channels=*/true);
  return {.text = all_channels ? wide : narrow,
          .digest = commands::DigestOfEntry(narrow == wide ? narrow : narrow + "\n" + wide),
          .old_digests = {commands::DigestOfEntry(narrow), commands::DigestOfEntry(wide)}};
}

bool AllowsCommandsOf(const acl::Selector& inner, const acl::Selector& outer,
                      const acl::Catalogue& commands) {
  const auto is_covered = [&](acl::CommandId id, std::span<const std::string_view> args) {
    const acl::Attempt attempt{.command = id, .args = args, .keys = {}};
    return inner.Check(commands, attempt).denied == acl::Denied::kCommand ||
           outer.Check(commands, attempt).denied != acl::Denied::kCommand;
  };
  for (size_t id = 0; id < commands.commands().size(); ++id) {
    if (!is_covered(static_cast<acl::CommandId>(id), {})) return false;
  }
  const std::string rules = inner.CommandsText();
  return std::ranges::all_of(base::Split(rules, ' '), [&](std::string_view rule) {
    const std::vector<std::string_view> args = base::Split(rule.substr(1), '|');  // +select|0
    const std::optional<acl::CommandId> id = commands.Find(args[0]);
    return !id || args.size() == 1 || is_covered(*id, args);
  });
}

bool AllowsPatternsOf(const acl::Selector& inner, const acl::Selector& outer) {
  const std::string rules = inner.KeysText() + " " + inner.ChannelsText();
  const std::string outer_rules = outer.KeysText();
  const std::vector<std::string_view> outer_keys = base::Split(outer_rules, ' ');
  return std::ranges::all_of(base::Split(rules, ' '), [&](std::string_view rule) {
    if (rule.empty()) return true;
    if (rule.starts_with('&')) return outer.AllowsChannel(rule.substr(1), /*is_pattern=*/true);
    const std::string_view with_all_access = rule.substr(rule.find('~'));
    return outer.all_keys() || std::ranges::count(outer_keys, rule) != 0 ||
           std::ranges::count(outer_keys, with_all_access) != 0;
  });
}

}  // namespace

std::expected<acl::Users, std::string> UsersIn(const UserFile& file, acl::CataloguePtr commands) {
  acl::Users users(std::move(commands), file.all_channels);
  users.SetDefaultPassword(file.requirepass);
  for (const std::vector<std::string>& line : file.lines) {
    std::vector<std::string_view> rules(line.begin(), line.end());
    rules[0] = "reset";
    const std::string error = users.Set(line[0], rules);
    if (!error.empty()) return std::unexpected("user '" + line[0] + "': " + error);
  }
  if (!file.path.empty()) {
    std::string errors = acl::ReadUsers(file.text, file.path, users);
    if (!errors.empty()) return std::unexpected(std::move(errors));
  }
  return users;
}

FileEntries EntriesIn(const UserFile& file, const acl::CataloguePtr& commands) {
  FileEntries entries;
  const auto add_user = [&](std::span<const std::string_view> words) {
    entries[std::string(kUserDefinitions).append(words[0])] =
        EntryOfLine(words, commands, file.all_channels);
  };
  for (const std::vector<std::string>& line : file.lines)
    add_user(std::vector<std::string_view>(line.begin(), line.end()));
  for (const std::string_view line : base::Split(file.text, '\n')) {
    std::vector<std::string_view> words = base::Split(base::Trim(line), ' ');
    for (std::string_view& word : words) word = base::Trim(word);
    if (words.size() > 1) add_user(std::span(words).subspan(1));
  }
  const auto add = [&](std::string_view name, const std::string& text) {
    entries.emplace(name, FileEntry{text, commands::DigestOfEntry(text)});
  };
  if (!file.path.empty()) add(commands::kAclFileEntry, "");
  if (!file.requirepass.empty()) add(commands::kPasswordEntry, acl::Sha256(file.requirepass));
  return entries;
}

bool IsWithin(const acl::User& user, const acl::User& other) {
  const auto is_valid = [&](const std::string& hash) { return other.HasPasswordHash(hash); };
  if (!std::ranges::all_of(user.PasswordHashes(), is_valid)) return false;
  if (user.no_password() && !other.no_password()) return false;
  if (user.enabled() && !other.enabled()) return false;
  return std::ranges::all_of(user.selectors(), [&](const acl::Selector& inner) {
    return std::ranges::any_of(other.selectors(), [&](const acl::Selector& outer) {
      return AllowsCommandsOf(inner, outer, user.commands()) && AllowsPatternsOf(inner, outer);
    });
  });
}

acl::User KeepClosed(acl::User line, const acl::User& stored) {
  if (!line.no_password() || (stored.enabled() && stored.no_password())) return line;
  (void)line.Apply("resetpass");
  for (const std::string& hash : stored.PasswordHashes()) (void)line.Apply("#" + hash);
  return line;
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
