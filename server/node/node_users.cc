#include "server/node/node_users.h"

#include <unistd.h>

#include <algorithm>
#include <cassert>
#include <cstring>

#include "server/call/access.h"
#include "server/commands/acl_catalogue.h"
#include "server/platform/acl/sha256.h"
#include "server/platform/config/text_file.h"
#include "server/platform/logging/logging.h"
#include "storage/disk/file.h"

namespace server {
namespace {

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
      file ? (*file)->WriteAt(0, text) : storage::Status(std::unexpected(file.error()));
  if (status) status = (*file)->SyncData();
  if (status) status = disk.Rename(temporary, path);
  if (!status) (void)disk.Remove(temporary);
  return status;
}

}  // namespace

NodeUsers::NodeUsers(Events events) : events_(std::move(events)) {}

std::string NodeUsers::Start(const Settings& settings) {
  file_ = {.lines = settings.users,
           .path = settings.aclfile,
           .text = {},
           .requirepass = settings.requirepass,
           .all_channels = AllowsAllChannels(settings)};
  denials_max_ = static_cast<size_t>(settings.acllog_max_len);
  if (!file_.path.empty()) {
    if (!file_.lines.empty())
      return "users are defined in the configuration and in an ACL file: only one of both may be";
    if (std::string error = ReadFile(file_.path, file_.text); !error.empty()) return error;
  }
  auto users = UsersIn(file_, MakeCatalogue());
  if (!users) return users.error();
  for (const auto& [name, user] : users->all()) {
    if (!user->enabled())
      logging::Info("user '{}' is disabled: there is no 'on' in its rules", name);
  }
  const acl::User& usual = *users->default_user();
  if (!in_cluster() && !file_.requirepass.empty() && usual.enabled() &&
      (usual.no_password() || !usual.Accepts(file_.requirepass)))
    logging::Warn("'requirepass' has no effect: the ACL defines the user default without it");
  // A node must not be open before it has read its copy of the definitions.
  if (in_cluster() && usual.no_password()) users->SetDefaultPassword(file_.requirepass);
  own_ = all_ = std::make_shared<const acl::Users>(std::move(*users));
  if (in_cluster()) own_ = std::make_shared<const acl::Users>(Plain());
  return {};
}

acl::Users NodeUsers::Plain() const {
  return acl::Users(own_->commands(), own_->all_channels_by_default());
}

FileEntries NodeUsers::Entries(const SettingValues& configured) const {
  UserFile file = file_;
  const auto password = configured.find("requirepass");
  file.requirepass = password != configured.end() ? password->second : "";
  if (const auto channels = configured.find("acl-pubsub-default"); channels != configured.end())
    file.all_channels = channels->second == "allchannels";
  return EntriesIn(file, own_->commands());
}

void NodeUsers::LogOutdatedEntries() const {
  const bool password_counts = !file_.requirepass.empty() && all_->default_user()->enabled();
  for (const auto& [entry, line] : EntriesIn(file_, own_->commands())) {
    if (!entry.starts_with(kUserDefinitions)) continue;
    const std::string name = entry.substr(kUserDefinitions.size());
    const acl::UserPtr stored = all_->Find(name);
    if (stored != nullptr && stored->Text() == line.text) continue;
    if (password_counts && entry == kDefaultUserEntry &&
        KeepClosed(StoredUser(name, line.text, *all_), *stored).Text() == stored->Text())
      continue;
    logging::Warn(
        "user '{}' is not as configured here, because the cluster keeps a later statement: to "
        "restore the line, send ACL SETUSER {} reset, followed by its rules",
        name, name);
  }
  const acl::User& usual = *all_->default_user();
  if (password_counts && !usual.HasPasswordHash(acl::Sha256(file_.requirepass))) {
    logging::Warn(
        "'requirepass' is not the password of user 'default', because the cluster keeps another "
        "statement: to make it so, send CONFIG SET requirepass with that password");
  }
}

void NodeUsers::Publish(bool reloaded) {
  assert(definitions_ || !in_cluster());  // The plain default user needs no password.
  all_ = definitions_ ? std::make_shared<const acl::Users>(Joined(*definitions_)) : own_;
  joined_own_ = own_;
  joined_definitions_ = definitions_;
  events_.publish(all_, reloaded);
}

void NodeUsers::OnSettings(const Settings& before, const Settings& now) {
  denials_max_ = static_cast<size_t>(now.acllog_max_len);
  file_.requirepass = now.requirepass;
  if (before.acl_pubsub_default == now.acl_pubsub_default) return;
  acl::Users users = *own_;
  users.set_all_channels_by_default(AllowsAllChannels(now));
  own_ = std::make_shared<const acl::Users>(std::move(users));
  Publish();
}

void NodeUsers::OnDefinitions(const DefinitionsPtr& all) {
  definitions_ = all;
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

// Parsing all definitions at each change would take quadratic time for many users.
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
      users.Put(StoredUser(name, at->second.bytes, users));
    }
  }
  return users;
}

void NodeUsers::Change(const UsersApi::Edit& edit, UsersApi::Answer answer) {
  if (!in_cluster()) {
    acl::Users users = *own_;
    if (const std::string error = edit(users); !error.empty()) return answer(error);
    own_ = std::make_shared<const acl::Users>(std::move(users));
    Publish();
    return answer("");
  }
  events_.change_definitions(
      [this, edit](const DefinitionSet& present) { return Edited(present, edit); },
      std::move(answer));
}

DefinitionChanges NodeUsers::Edited(const DefinitionSet& present,
                                    const UsersApi::Edit& edit) const {
  acl::Users users = Joined(present);
  const acl::Users before = users;
  if (std::string error = edit(users); !error.empty()) {
    users = before;
    if (!EditWithRemoved(users, edit)) return std::unexpected(std::move(error));
  }
  std::vector<DefinitionChange> changes;
  for (const auto& [name, user] : users.Without(before))
    changes.push_back({std::string(kUserDefinitions) + name, user->Text()});
  for (const auto& [name, user] : before.Without(users)) {
    // The empty definition keeps an old file from bringing the user back.
    if (users.Find(name) == nullptr) changes.push_back({std::string(kUserDefinitions) + name, ""});
  }
  return changes;
}

void NodeUsers::Load(UsersApi::Answer answer) {
  UserFile file = file_;
  file.all_channels = own_->all_channels_by_default();
  if (const std::string error = ReadFile(file.path, file.text); !error.empty()) {
    return answer("ERR " + error);
  }
  const auto read = UsersIn(file, own_->commands());
  if (!read) {
    return answer("ERR " + read.error() +
                  "WARNING: ACL errors detected, no change to the previously active ACL rules was "
                  "performed");
  }
  const bool names_default = EntriesIn(file, own_->commands()).contains(kDefaultUserEntry);
  Change(
      [this, read = *read, names_default](acl::Users& users) {
        const acl::UserPtr stored = users.default_user();
        users = read;
        if (in_cluster())
          users.Put(names_default ? KeepClosed(*read.default_user(), *stored) : *stored);
        return std::string();
      },
      [this, text = file.text, answer = std::move(answer)](const std::string& error) {
        if (!error.empty()) return answer(error);
        file_.text = text;
        Publish(/*reloaded=*/true);
        if (!events_.record_file) return answer("");
        events_.record_file(answer);
      });
}

void NodeUsers::Save(const UsersApi::Answer& answer) {
  std::string text = acl::WriteUsers(*all_);
  if (const storage::Status status = ReplaceFile(file_.path, text); !status) {
    logging::Warn("the ACL file {} cannot be written: {}", file_.path,
                  std::strerror(status.error().number));
    return answer(
        "ERR There was an error trying to save the ACLs. Please check the server logs for more "
        "information");
  }
  file_.text = std::move(text);
  if (!events_.record_file) return answer("");
  events_.record_file(answer);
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
