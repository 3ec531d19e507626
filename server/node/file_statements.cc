#include "server/node/file_statements.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "server/commands/file_records.h"
#include "server/commands/setting_definitions.h"
#include "server/node/configured_users.h"
#include "server/platform/config/machine_settings.h"

namespace server {
namespace {

using commands::FileRecord;
using commands::FileRecords;
using commands::FileVersion;
using commands::kAbsentDigest;
using EntryNames = std::set<std::string, std::less<>>;

enum class Author { kOperator, kCommand };

bool IsUserEntry(std::string_view entry) { return entry.starts_with(kUserDefinitions); }

bool HasUsers(const FileEntries& entries) {
  return std::ranges::any_of(entries, [](const auto& entry) { return IsUserEntry(entry.first); });
}

bool RecordHas(const FileRecord& record, std::string_view entry) {
  const auto version = record.find(entry);
  return version != record.end() && version->second.digest != kAbsentDigest;
}

// A node without its directory may have an old file, which lacks newer entries. So it takes over
// only those versions of its predecessors that no member has any more, in order to remove them.
// What a command has added to a file was lost with that file, and nobody has removed it.
FileRecord InheritedRecord(const FileRecords& records, const FileOwner& owner,
                           const FileEntries& entries) {
  const auto rank = [](const FileVersion& version) {
    return std::pair(version.revision, !version.added_by_command);
  };
  FileRecord inherited;
  for (const auto& [node, record] : records.nodes) {
    if (!owner.predecessors.contains(node)) continue;
    for (const auto& [entry, version] : record) {
      const auto has_it = [&, &name = entry](const std::string& member) {
        return records.HasEntry(member, name);
      };
      if (entries.contains(entry) || std::ranges::any_of(owner.members, has_it)) continue;
      FileVersion& latest = inherited.try_emplace(entry, version).first->second;
      if (rank(version) > rank(latest)) latest = version;
    }
  }
  std::erase_if(inherited, [](const auto& entry) { return entry.second.added_by_command; });
  return inherited;
}

// Gives the versions that 0.4.0 has recorded the digests that they have now.
void TranslateOldDigests(FileRecords& records, const FileEntries& entries, FileRecord& before) {
  for (const auto& [name, entry] : entries) {
    for (const std::string& old : entry.old_digests) {
      if (!records.old_users[name].contains(old)) continue;
      records.entries[name].emplace(entry.digest, 0);
      const auto had = before.find(name);
      if (had != before.end() && had->second.digest == old) had->second.digest = entry.digest;
    }
  }
}

struct Edits {
  EntryNames stated;
  EntryNames returned;  // Users and the password, if they are back at a version that is known.
};

// Brings the records up to date.
Edits CompareWithRecords(FileRecords& records, const FileOwner& owner, const FileEntries& entries,
                         uint64_t revision, Author author) {
  const bool has_record = records.nodes.contains(owner.node);
  FileRecord before =
      has_record ? records.nodes[owner.node] : InheritedRecord(records, owner, entries);
  if (!records.upgraded.contains(owner.node)) TranslateOldDigests(records, entries, before);
  // An ACL file may be empty by mistake, and its next text is compared with its last users. A node
  // that drops its ACL file, or all lines including that of `default`, leaves them to the cluster.
  const bool has_users = HasUsers(entries);
  const bool is_emptied = !has_users && entries.contains(commands::kAclFileEntry);
  const bool leaves_users = !has_users && (RecordHas(before, commands::kAclFileEntry) ||
                                           RecordHas(before, kDefaultUserEntry));
  for (const auto& [entry, text] : entries) records.entries.try_emplace(entry);
  Edits edits;
  FileRecord now;
  for (auto& [entry, history] : records.entries) {
    if (IsUserEntry(entry) && (is_emptied || leaves_users)) {
      if (is_emptied) now.insert(before.extract(entry));
      continue;
    }
    const auto line = entries.find(entry);
    const bool has_line = line != entries.end();
    const std::string digest = has_line ? line->second.digest : std::string(kAbsentDigest);
    const bool had_version = has_record || before.contains(entry);
    const FileVersion& had = before[entry];
    const bool is_known = history.contains(digest);
    const bool is_changed_back = is_known && had_version && history[digest] <= had.revision;
    if (digest != had.digest && (!is_known || is_changed_back)) {
      history[digest] = revision;
      const bool gives_access = has_line && !entry.starts_with(commands::kSettingDefinitions);
      (is_known && gives_access ? edits.returned : edits.stated).insert(entry);
    }
    const bool added_by_command =
        has_line &&
        (had.digest == kAbsentDigest ? author == Author::kCommand : had.added_by_command);
    if (history.contains(digest)) {
      now[entry] = {digest, history[digest], added_by_command};
    } else if (has_line) {
      now[entry] = had;  // The history has outgrown this version.
    }
  }
  records.nodes[owner.node] = std::move(now);
  return edits;
}

acl::User DefaultUserOf(std::string_view rules, const acl::Users& plain) {
  return StoredUser(std::string(acl::kDefaultUser), rules, plain);
}

// Whether stating this user's line or `requirepass` could only take access away.
bool GrantsNothing(const DefinitionSet& present, const std::string& entry, std::string_view text,
                   const acl::Users& plain) {
  if (entry == commands::kPasswordEntry) {
    // Until `default` is stored, the `requirepass` of every node is valid.
    const Definition* const stored = present.Find(kDefaultUserEntry);
    return stored == nullptr || DefaultUserOf(stored->bytes, plain).HasPasswordHash(text);
  }
  const Definition* const stored = present.Find(entry);
  if (!IsUserEntry(entry) || stored == nullptr || stored->bytes.empty()) return false;
  const std::string name = entry.substr(kUserDefinitions.size());
  const acl::User user = StoredUser(name, stored->bytes, plain);
  const acl::User line = StoredUser(name, text, plain);
  return IsWithin(entry == kDefaultUserEntry ? KeepClosed(line, user) : line, user);
}

// The default user of a cluster that has stored none. As in Redis, the passwords of a line hide
// `requirepass`. Nullopt if nothing configures that user.
std::optional<acl::User> FirstDefaultUser(const DefinitionSet& present, const FileEntries& entries,
                                          const EntryNames& stated, const acl::Users& plain) {
  const auto line = entries.find(kDefaultUserEntry);
  const auto password = entries.find(commands::kPasswordEntry);
  acl::User user =
      line != entries.end() ? DefaultUserOf(line->second.text, plain) : *plain.default_user();
  const auto source = user.no_password() ? password : line;  // Of its passwords.
  std::set<std::string> hashes;
  if (source == entries.end() || !stated.contains(source->first))
    hashes = commands::PasswordsOfOldNodes(present);  // Clients may use any of them.
  if (user.no_password() && password != entries.end()) hashes.insert(password->second.text);
  if (line == entries.end() && hashes.empty()) return std::nullopt;
  for (const std::string& hash : hashes) (void)user.Apply("#" + hash);
  return user;
}

// A missing line never changes the default user: a forgotten password must not open the cluster.
std::optional<DefinitionChange> StateDefaultUser(const DefinitionSet& present,
                                                 const FileEntries& entries,
                                                 const EntryNames& stated, bool has_record,
                                                 const acl::Users& plain) {
  const auto stated_text = [&](std::string_view name) -> const std::string* {
    const auto entry = entries.find(name);
    return entry != entries.end() && stated.contains(name) ? &entry->second.text : nullptr;
  };
  const std::string* const line = stated_text(kDefaultUserEntry);
  const std::string* const password = stated_text(commands::kPasswordEntry);
  const Definition* const stored = present.Find(kDefaultUserEntry);
  if (stored != nullptr && line == nullptr && password == nullptr) return std::nullopt;

  std::optional<acl::User> user = stored != nullptr
                                      ? DefaultUserOf(stored->bytes, plain)
                                      : FirstDefaultUser(present, entries, stated, plain);
  if (!user) return std::nullopt;
  if (stored != nullptr && line != nullptr) user = KeepClosed(DefaultUserOf(*line, plain), *user);
  if (password != nullptr && (stored != nullptr || has_record))
    user = DefaultUserOf(user->Text() + " resetpass #" + *password, plain);
  return DefinitionChange{std::string(kDefaultUserEntry), user->Text()};
}

// A user that nothing has stated yet takes the first file's entry.
void StateOtherUsers(const DefinitionSet& present, const FileEntries& entries, EntryNames stated,
                     std::vector<DefinitionChange>& changes) {
  for (const auto& [entry, text] : entries) {
    if (present.Find(entry) == nullptr) stated.insert(entry);
  }
  for (const std::string& entry : stated) {
    if (!IsUserEntry(entry) || entry == kDefaultUserEntry) continue;
    const auto text = entries.find(entry);
    changes.push_back({entry, text != entries.end() ? text->second.text : ""});
  }
}

// Until a setting is stored, each node uses its own value, so only an edit begins to store one.
// The setting of a machine is stated for this node alone: see SharedSettings::Apply.
void StateSettings(const DefinitionSet& present, const FileEntries& entries,
                   const EntryNames& stated, bool shares_edits,
                   std::vector<DefinitionChange>& changes) {
  for (const std::string& entry : stated) {
    if (!entry.starts_with(commands::kSettingDefinitions)) continue;
    const std::string name = entry.substr(commands::kSettingDefinitions.size());
    if (DescribesMachine(name)) continue;
    const bool is_stored = present.Find(entry) != nullptr;
    const auto text = entries.find(entry);
    if (text == entries.end()) {
      if (is_stored) changes.push_back({entry, std::nullopt});
    } else if (is_stored || shares_edits) {
      changes.push_back(commands::ShareValue(name, text->second.text));
    }
  }
}

}  // namespace

std::vector<DefinitionChange> StateEntries(const DefinitionSet& present, const FileOwner& owner,
                                           const FileEntries& entries, const acl::Users& plain) {
  FileRecords records(present);
  const bool has_record = records.nodes.contains(owner.node);
  auto [stated, returned] =
      CompareWithRecords(records, owner, entries, present.revision + 1, Author::kOperator);
  for (const std::string& entry : returned) {
    if (GrantsNothing(present, entry, entries.at(entry).text, plain)) stated.insert(entry);
  }
  // The release that wrote this directory kept no record, so the file may be of any age.
  if (owner.has_directory && !commands::HasRecordOfUsers(present, owner.node))
    std::erase_if(stated, IsUserEntry);

  std::vector<DefinitionChange> changes =
      commands::StoreRecords(present, records, owner.node, owner.members);
  if (auto user = StateDefaultUser(present, entries, stated, has_record, plain))
    changes.push_back(std::move(*user));
  StateOtherUsers(present, entries, stated, changes);
  StateSettings(present, entries, stated, owner.shares_settings && has_record, changes);
  return changes;
}

std::vector<DefinitionChange> RecordEntries(const DefinitionSet& present, const FileOwner& owner,
                                            const FileEntries& entries) {
  FileRecords records(present);
  CompareWithRecords(records, owner, entries, present.revision + 1, Author::kCommand);
  return commands::StoreRecords(present, records, owner.node, owner.members);
}

bool AreRecorded(const DefinitionSet& present, const FileOwner& owner, const FileEntries& entries) {
  FileRecords records(present);
  if (!records.upgraded.contains(owner.node)) return false;
  const auto recorded_digests = [&] {
    std::map<std::string, std::string> digests;
    for (const auto& [entry, version] : records.nodes[owner.node]) {
      if (version.digest != kAbsentDigest) digests[entry] = version.digest;
    }
    return digests;
  };
  const auto before = recorded_digests();
  CompareWithRecords(records, owner, entries, present.revision + 1, Author::kCommand);
  return recorded_digests() == before;
}

}  // namespace server
