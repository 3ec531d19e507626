#include "server/node/node_users.h"

#include <unistd.h>

#include <algorithm>
#include <cstring>

#include "base/text.h"
#include "server/call/access.h"
#include "server/commands/acl_catalogue.h"
#include "server/node/shared_passwords.h"
#include "server/platform/acl/sha256.h"
#include "server/platform/config/text_file.h"
#include "server/platform/logging/logging.h"
#include "storage/disk/file.h"

namespace server {
namespace {

constexpr std::string_view kDefaultUserDefinition = "acl/default";
constexpr std::string_view kUsersSharedDefinition = "users-shared";

// Another version may have written the rules. Unknown rules are skipped, so a command that this
// version lacks is neither allowed nor denied.
acl::User UserOf(const std::string& name, std::string_view rules, const acl::Users& among) {
  acl::User user(name, among.commands(), /*all_channels=*/false);
  for (const std::string& rule : acl::JoinSelectors(base::Split(rules, ' ')).rules) {
    const std::string_view why = user.Apply(rule);
    if (!why.empty()) logging::Warn("user {}: rule '{}' is left out: {}", name, rule, why);
  }
  return user;
}

bool AllowsAllChannels(const Settings& settings) {
  return settings.acl_pubsub_default == AclPubsubDefault::kAllChannels;
}

std::string ReadFile(const std::string& path, std::string& text) {
  const std::string failure = "Error loading ACLs, opening file '" + path + "': ";
  const auto bytes = storage::SystemDisk().ReadAll(path);
  if (!bytes) return failure + std::strerror(bytes.error().number);
  auto read = DecodeText(*bytes);
  if (!read) return failure + read.error();
  text = std::move(*read);
  return {};
}

// Replaces the file atomically.
storage::Status ReplaceFile(const std::string& path, std::string_view text) {
  const std::string temporary = path + ".tmp-" + std::to_string(getpid());
  storage::Disk& disk = storage::SystemDisk();
  disk.MakePrivate(temporary, storage::Disk::IfAbsent::kCreate);
  const auto file = disk.CreatePreallocated(temporary, 0);
  storage::Status status =
      file ? (*file)->WriteAt(0, text) : storage::Status(tl::unexpected(file.error()));
  if (status) status = (*file)->SyncData();
  if (status) status = disk.Rename(temporary, path);
  if (!status) (void)disk.Remove(temporary);
  return status;
}

}  // namespace

NodeUsers::NodeUsers(Events events) : events_(std::move(events)) {}

std::string NodeUsers::Start(const Settings& settings) {
  file_ = settings.aclfile;
  password_ = settings.requirepass;
  is_one_redis_ = settings.one_redis();
  denials_max_ = static_cast<size_t>(settings.acllog_max_len);
  if (!file_.empty() && !settings.users.empty()) {
    return "users are defined in the configuration and in an ACL file: only one of both may be";
  }
  acl::Users users(MakeCatalogue(), AllowsAllChannels(settings));
  users.SetDefaultPassword(settings.requirepass);
  for (const std::vector<std::string>& line : settings.users) {
    std::vector<std::string_view> rules(line.begin(), line.end());
    rules[0] = "reset";
    const std::string error = users.Set(line[0], rules);
    if (!error.empty()) return "user '" + line[0] + "': " + error;
  }
  if (!file_.empty()) {
    std::string text;
    if (std::string error = ReadFile(file_, text); !error.empty()) return error;
    if (std::string errors = acl::ReadUsers(text, file_, users); !errors.empty()) return errors;
  }
  for (const auto& [name, user] : users.all()) {
    if (!user->enabled())
      logging::Info("user '{}' is disabled: there is no 'on' in its rules", name);
    if (name == acl::kDefaultUser && user->enabled() && user->no_password() && !password_.empty())
      logging::Warn("'requirepass' has no effect: the ACL gives the user default no password");
  }
  own_ = all_ = std::make_shared<const acl::Users>(std::move(users));
  unshared_users_ = own_->all();
  // SharePassword follows a default user that only `requirepass` describes.
  const auto is_default = [](const auto& line) { return line[0] == acl::kDefaultUser; };
  if (file_.empty() && std::ranges::none_of(settings.users, is_default))
    unshared_users_->erase(std::string(acl::kDefaultUser));
  return {};
}

void NodeUsers::Publish(bool reloaded) {
  all_ = definitions_ ? std::make_shared<const acl::Users>(Joined(*definitions_)) : own_;
  joined_own_ = own_;
  joined_definitions_ = definitions_;
  events_.publish(all_, reloaded);
}

void NodeUsers::OnSettings(const Settings& before, const Settings& now) {
  const bool password = before.requirepass != now.requirepass;
  password_ = now.requirepass;
  denials_max_ = static_cast<size_t>(now.acllog_max_len);
  shared_at_revision_.reset();
  if (!password && before.acl_pubsub_default == now.acl_pubsub_default) return;
  acl::Users users = *own_;
  users.set_all_channels_by_default(AllowsAllChannels(now));
  if (password) users.SetDefaultPassword(now.requirepass);
  own_ = std::make_shared<const acl::Users>(std::move(users));
  Publish();
  const std::string name = std::string(kUserDefinitions) + std::string(acl::kDefaultUser);
  if (!password || !definitions_ || definitions_->Find(name) == nullptr) return;
  // The default user has a definition, which overrides the configuration.
  Change(
      [word = now.requirepass](acl::Users& all) {
        all.SetDefaultPassword(word);
        return std::string();
      },
      [](const std::string& error) {
        if (!error.empty()) logging::Warn("requirepass is not the default user's: {}", error);
      });
}

void NodeUsers::OnDefinitions(const DefinitionsPtr& all) {
  definitions_ = all;
  shared_at_revision_.reset();
  const acl::UsersPtr before = all_;
  Publish();
  NoteRemoved(*before, *all_);
}

void NodeUsers::NoteRemoved(const acl::Users& before, const acl::Users& now) {
  constexpr size_t kKeptMax = 100;
  for (const auto& [name, user] : before.Without(now)) {
    const acl::UserPtr same = now.Find(name);
    if (same == nullptr) continue;
    for (const std::string& hash : user->PasswordHashes()) {
      if (!same->HasPasswordHash(hash)) removed_.push_back({name, hash});
    }
  }
  while (removed_.size() > kKeptMax) removed_.pop_front();
}

// Tools for Redis repeat ACL SETUSER on every node, and removing an absent password is an error.
// Here the first node removes it for all. So a failed edit is retried with each recently removed
// password restored.
bool NodeUsers::EditWithRemoved(acl::Users& users, const UsersApi::Edit& edit) const {
  const acl::Users before = users;
  for (auto password = removed_.rbegin(); password != removed_.rend(); ++password) {
    const acl::UserPtr user = before.Find(password->user);
    if (user == nullptr || user->no_password()) continue;
    const std::string rule = "#" + password->hash;
    const std::string_view rules[] = {rule};
    users = before;
    if (!users.Set(password->user, rules).empty() || !edit(users).empty()) continue;
    const acl::UserPtr edited = users.Find(password->user);
    if (edited == nullptr || !edited->HasPasswordHash(password->hash)) return true;
  }
  return false;
}

// Whether `all_` lacks only the definitions that are new or have changed.
bool NodeUsers::ExtendsJoined(const DefinitionSet& definitions) const {
  return joined_definitions_ && joined_own_ == own_ &&
         std::ranges::all_of(
             joined_definitions_->NamesWith(kUserDefinitions),
             [&](const std::string& name) { return definitions.Find(name) != nullptr; });
}

// Definitions override this node's configuration. Parsing all of them at each change would take
// quadratic time for many users.
acl::Users NodeUsers::Joined(const DefinitionSet& definitions) const {
  const bool extends = ExtendsJoined(definitions);
  acl::Users users = extends ? *all_ : *own_;
  for (auto at = definitions.all.lower_bound(kUserDefinitions); at != definitions.all.end(); ++at) {
    if (!at->first.starts_with(kUserDefinitions)) break;
    const Definition* const joined = extends ? joined_definitions_->Find(at->first) : nullptr;
    if (joined != nullptr && joined->bytes == at->second.bytes) continue;
    const std::string name = at->first.substr(kUserDefinitions.size());
    if (at->second.bytes.empty()) {
      users.Delete(name);
    } else {
      users.Put(UserOf(name, at->second.bytes, users));
    }
  }
  const bool has_definition = definitions.Find(kDefaultUserDefinition) != nullptr;
  // Any node of one Redis gives access to all keys, so none may stay open beside a closed one.
  const bool takes_shared =
      !password_.empty() || (is_one_redis_ && own_->default_user()->no_password());
  if (takes_shared && !has_definition) {
    acl::User user = *own_->default_user();
    for (const std::string& hash : SharedPasswords(definitions)) (void)user.Apply("#" + hash);
    users.Put(std::move(user));
  }
  return users;
}

void NodeUsers::SharePassword(const std::string& node, uint64_t registry_revision,
                              const IsMember& is_member) {
  if (!definitions_ || sharing_ || shared_at_revision_ == registry_revision) return;
  const std::string hash = password_.empty() ? "" : acl::Sha256(password_);
  if (!is_member(node) ||
      ChangeSharedPassword(*definitions_, node, hash, is_member).definitions.empty()) {
    shared_at_revision_ = registry_revision;
    return;
  }
  sharing_ = true;
  events_.change_definitions(
      [this, node, hash, is_member](const DefinitionSet& present) -> DefinitionChanges {
        PasswordChange change = ChangeSharedPassword(present, node, hash, is_member);
        const Definition* const known = present.Find(kDefaultUserDefinition);
        if (known == nullptr) return std::move(change.definitions);
        acl::User user = UserOf(std::string(acl::kDefaultUser), known->bytes, *own_);
        // The cluster's first requirepass closes it, but joins no password that ACL has set.
        if (user.no_password() && own_->default_user()->HasPasswordHash(hash) &&
            SharedPasswords(present).empty())
          change.added = {hash};
        if (!change.added.empty() || !change.retired.empty()) {
          for (const std::string& added : change.added) (void)user.Apply("#" + added);
          for (const std::string& retired : change.retired) {
            // Without its last password, nobody could log in any more.
            if (user.PasswordHashes().size() > 1) (void)user.Apply("!" + retired);
          }
          change.definitions.push_back({std::string(kDefaultUserDefinition), user.Text()});
        }
        return std::move(change.definitions);
      },
      [this](const std::string& error) {
        sharing_ = false;
        if (!error.empty()) logging::Debug("other nodes do not know the password yet: {}", error);
      });
}

void NodeUsers::ShareEdits(const std::string& node, const IsMember& is_member) {
  if (!definitions_ || !unshared_users_) return;
  node_ = node;
  if (sharing_ || !is_member(node)) return;
  const UserEdits edits = FollowConfiguredUsers(*definitions_, node, *unshared_users_, is_member);
  if (edits.definitions.empty()) return unshared_users_.reset();
  sharing_ = true;
  events_.change_definitions(
      [this, is_member](const DefinitionSet& present) -> DefinitionChanges {
        if (!unshared_users_) return {};
        return FollowConfiguredUsers(present, node_, *unshared_users_, is_member).definitions;
      },
      [this, edits](const std::string& error) {
        sharing_ = false;
        if (!error.empty()) return;
        unshared_users_.reset();
        for (const std::string& name : edits.applied)
          logging::Info("the edit of user '{}' in the configuration applies to all nodes", name);
        for (const std::string& name : edits.overridden) {
          logging::Warn(
              "the edit of user '{}' in the configuration may apply only in part, or not at "
              "all, because the cluster has stored that user: see ACL GETUSER",
              name);
        }
      });
}

void NodeUsers::ShareConfigured() {
  if (!definitions_ || sharing_ || definitions_->Find(kUsersSharedDefinition) != nullptr) return;
  sharing_ = true;
  events_.change_definitions(
      [this](const DefinitionSet& present) -> DefinitionChanges {
        std::vector<DefinitionChange> changes;
        if (present.Find(kUsersSharedDefinition) != nullptr) return changes;
        for (const std::vector<std::string>& line : Lines(password_)) {
          std::string name = std::string(kUserDefinitions) + line[0];
          if (present.Find(name) == nullptr) changes.push_back({std::move(name), line[1]});
        }
        changes.push_back({std::string(kUsersSharedDefinition), "1"});
        return changes;
      },
      [this](const std::string& error) {
        sharing_ = false;
        if (!error.empty() || Lines(password_).empty()) return;
        logging::Info("the configured users apply to all nodes now");
      });
}

void NodeUsers::Change(const UsersApi::Edit& edit, UsersApi::Answer answer,
                       const std::vector<DefinitionChange>& besides) {
  if (!events_.change_definitions) {
    acl::Users users = *own_;
    if (const std::string error = edit(users); !error.empty()) return answer(error);
    own_ = std::make_shared<const acl::Users>(std::move(users));
    Publish();
    return answer("");
  }
  events_.change_definitions(
      [this, edit, besides](const DefinitionSet& present) -> DefinitionChanges {
        acl::Users users = Joined(present);
        const acl::Users before = users;
        if (std::string error = edit(users); !error.empty()) {
          users = before;
          if (!EditWithRemoved(users, edit)) return tl::unexpected(std::move(error));
        }
        std::vector<DefinitionChange> changes = besides;
        for (const auto& [name, user] : users.Without(before)) {
          changes.push_back({std::string(kUserDefinitions) + name, user->Text()});
        }
        for (const auto& [name, user] : before.Without(users)) {
          // An empty definition also hides a user in a node's configuration.
          if (users.Find(name) == nullptr)
            changes.push_back({std::string(kUserDefinitions) + name, ""});
        }
        return changes;
      },
      std::move(answer));
}

void NodeUsers::Load(UsersApi::Answer answer) {
  std::string text;
  if (const std::string error = ReadFile(file_, text); !error.empty()) {
    return answer("ERR " + error);
  }
  acl::Users read = *own_;
  if (const std::string errors = acl::ReadUsers(text, file_, read); !errors.empty()) {
    return answer("ERR " + errors +
                  "WARNING: ACL errors detected, no change to the previously active ACL rules was "
                  "performed");
  }
  Change(
      [read](acl::Users& users) {
        users = read;
        return std::string();
      },
      [this, answer = std::move(answer)](const std::string& error) {
        if (error.empty() && !node_.empty()) unshared_users_.reset();  // They are outdated.
        if (error.empty()) Publish(/*reloaded=*/true);
        answer(error);
      },
      {RecordOfUsers(node_, read.all())});
}

std::string NodeUsers::Save() {
  const storage::Status status = ReplaceFile(file_, acl::WriteUsers(*all_));
  if (status && !node_.empty()) {  // The next start must not take the file for an edit.
    unshared_users_.reset();
    events_.change_definitions(
        [record = RecordOfUsers(node_, all_->all())](const DefinitionSet&) -> DefinitionChanges {
          return std::vector{record};
        },
        [](const std::string& error) {
          if (!error.empty()) logging::Warn("send ACL SAVE again before a restart: {}", error);
        });
  }
  if (status) return {};
  logging::Warn("the ACL file {} cannot be written: {}", file_,
                std::strerror(status.error().number));
  return "ERR There was an error trying to save the ACLs. Please check the server logs for more "
         "information";
}

std::vector<std::vector<std::string>> NodeUsers::Lines(const std::string& requirepass) const {
  acl::Users plain(all_->commands(), all_->all_channels_by_default());
  plain.SetDefaultPassword(requirepass);
  std::vector<std::vector<std::string>> lines;
  for (const auto& [name, user] : all_->all()) {
    const bool is_plain =
        user == all_->default_user() && user->Text() == plain.default_user()->Text();
    if (!is_plain) lines.push_back({name, user->Text()});
  }
  return lines;
}

}  // namespace server
