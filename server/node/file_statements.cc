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

// A node without its directory may have an old file, which lacks newer entries. So it takes over
// only those versions of its predecessors that no member has any more, in order to remove them.
FileRecord InheritedRecord(const FileRecords& records, const FileOwner& owner,
                           const FileEntries& entries) {
  FileRecord inherited;
  for (const auto& [node, record] : records.nodes) {
    if (!owner.predecessors.contains(node)) continue;
    for (const auto& [entry, version] : record) {
      const auto has_it = [&, &name = entry](const std::string& member) {
        return records.HasEntry(member, name);
      };
      if (entries.contains(entry) || std::ranges::any_of(owner.members, has_it)) continue;
      if (version.revision >= inherited[entry].revision) inherited[entry] = version;
    }
  }
  return inherited;
}

// Brings the records up to date. Returns the entries that are statements.
EntryNames CompareWithRecords(FileRecords& records, const FileOwner& owner,
                              const FileEntries& entries, uint64_t revision) {
  const bool has_record = records.nodes.contains(owner.node);
  FileRecord before =
      has_record ? records.nodes[owner.node] : InheritedRecord(records, owner, entries);
  for (const auto& [entry, text] : entries) records.entries.try_emplace(entry);
  EntryNames stated;
  FileRecord now;
  for (auto& [entry, history] : records.entries) {
    const auto text = entries.find(entry);
    const std::string digest =
        text == entries.end() ? std::string(kAbsentDigest) : commands::DigestOfEntry(text->second);
    const bool had_version = has_record || before.contains(entry);
    const FileVersion& had = before[entry];
    const auto known = history.find(digest);
    const bool is_newer = known == history.end() || (had_version && known->second <= had.revision);
    if (digest != had.digest && is_newer) {
      history[digest] = revision;
      stated.insert(entry);
    }
    if (history.contains(digest)) {
      now[entry] = {digest, history[digest]};
    } else if (digest != kAbsentDigest) {
      now[entry] = had;  // The history has outgrown this version.
    }
  }
  records.nodes[owner.node] = std::move(now);
  return stated;
}

// A missing line never changes the default user: a forgotten password must not open the cluster.
std::optional<DefinitionChange> StateDefaultUser(const DefinitionSet& present,
                                                 const FileEntries& entries,
                                                 const EntryNames& stated,
                                                 const acl::Users& plain) {
  const Definition* const stored = present.Find(kDefaultUserEntry);
  const auto line = entries.find(kDefaultUserEntry);
  const auto entry = line != entries.end() ? line : entries.find(commands::kPasswordEntry);
  const bool is_stated = entry != entries.end() && stated.contains(entry->first);
  if (stored != nullptr && !is_stated) return std::nullopt;

  std::set<std::string> hashes;
  if (!is_stated) hashes = commands::PasswordsOfOldNodes(present);  // Clients may use any of them.
  if (entry == entries.end() && hashes.empty()) return std::nullopt;
  std::string rules = stored != nullptr ? stored->bytes : plain.default_user()->Text();
  if (line != entries.end()) {
    rules = line->second;
  } else if (entry != entries.end()) {
    rules += " resetpass #" + entry->second;
  }
  for (const std::string& hash : hashes) rules += " #" + hash;
  return DefinitionChange{std::string(kDefaultUserEntry),
                          StoredUser(std::string(acl::kDefaultUser), rules, plain).Text()};
}

// A user that nothing has stated yet takes the first file's entry.
void StateOtherUsers(const DefinitionSet& present, const FileEntries& entries, EntryNames stated,
                     std::vector<DefinitionChange>& changes) {
  for (const auto& [entry, text] : entries) {
    if (present.Find(entry) == nullptr) stated.insert(entry);
  }
  for (const std::string& entry : stated) {
    if (!entry.starts_with(kUserDefinitions) || entry == kDefaultUserEntry) continue;
    const auto text = entries.find(entry);
    changes.push_back({entry, text != entries.end() ? text->second : ""});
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
      changes.push_back(commands::ShareValue(name, text->second));
    }
  }
}

}  // namespace

std::vector<DefinitionChange> StateEntries(const DefinitionSet& present, const FileOwner& owner,
                                           const FileEntries& entries, const acl::Users& plain) {
  FileRecords records(present);
  const bool shares_edits = owner.shares_settings && records.nodes.contains(owner.node);
  EntryNames stated = CompareWithRecords(records, owner, entries, present.revision + 1);
  // The release that wrote this directory kept no record, so the file may be of any age.
  if (owner.has_directory && !commands::HasRecordOfUsers(present, owner.node))
    std::erase_if(stated, [](const auto& entry) { return entry.starts_with(kUserDefinitions); });

  std::vector<DefinitionChange> changes =
      commands::StoreRecords(present, records, owner.node, owner.members);
  if (auto user = StateDefaultUser(present, entries, stated, plain))
    changes.push_back(std::move(*user));
  StateOtherUsers(present, entries, stated, changes);
  StateSettings(present, entries, stated, shares_edits, changes);
  return changes;
}

std::vector<DefinitionChange> RecordEntries(const DefinitionSet& present, const FileOwner& owner,
                                            const FileEntries& entries) {
  FileRecords records(present);
  CompareWithRecords(records, owner, entries, present.revision + 1);
  return commands::StoreRecords(present, records, owner.node, owner.members);
}

bool AreRecorded(const DefinitionSet& present, const std::string& node,
                 const FileEntries& entries) {
  FileRecords records(present);
  if (!records.nodes.contains(node)) return false;
  FileEntries recorded;
  FileEntries digests;
  for (const auto& [entry, version] : records.nodes[node]) {
    if (version.digest != kAbsentDigest) recorded[entry] = version.digest;
  }
  for (const auto& [entry, text] : entries) digests[entry] = commands::DigestOfEntry(text);
  return recorded == digests;
}

}  // namespace server
