#include "server/commands/file_records.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "base/parse_number.h"
#include "base/text.h"
#include "resp/split_args.h"
#include "server/commands/setting_definitions.h"
#include "server/platform/acl/sha256.h"

namespace server::commands {
namespace {

constexpr std::string_view kNodeRecords = "files/node/";
constexpr std::string_view kEntryHistories = "files/entry/";
constexpr std::string_view kAddedByCommand = "command";
constexpr std::string_view kAddedByFile = "file";
constexpr size_t kDigestDigits = 16;
constexpr size_t kVersionsMax = 1000;     // For each entry.
constexpr size_t kFormerRecordsMax = 16;  // They wait for a node that takes the same address.

// The definitions of release 0.4.0:
//
//   users/<node id>        a line for each user: name | digest | further words
//   password/<node id>     the hash of its requirepass
//   configured/<node id>   name | value, for each shared setting, as quoted words
//   setting/<name>         the value | each configured value that it overrides
constexpr std::string_view kOldUserRecords = "users/";
constexpr std::string_view kOldPasswordRecords = "password/";
constexpr std::string_view kOldSettingRecords = "configured/";
constexpr std::string_view kOldGrowthRecord = "users-shared";

std::string Prefixed(std::string_view prefix, std::string_view name) {
  return std::string(prefix).append(name);
}

// Calls `visit` with the rest of the name and the bytes of each definition.
void ForEachRecord(const DefinitionSet& definitions, std::string_view prefix,
                   const std::function<void(const std::string&, const std::string&)>& visit) {
  for (const std::string& name : definitions.NamesWith(prefix))
    visit(name.substr(prefix.size()), definitions.Find(name)->bytes);
}

std::vector<std::string> QuotedWordsIn(std::string_view text) {
  return resp::SplitArgs(text).value_or(std::vector<std::string>());
}

uint64_t RevisionIn(std::string_view word) { return base::ParseNumber<uint64_t>(word).value_or(0); }

FileHistory ParseHistory(std::string_view text) {
  FileHistory history;
  const std::vector<std::string_view> words = base::Split(text, ' ');
  for (size_t i = 0; i + 1 < words.size(); i += 2)
    history.emplace(words[i], RevisionIn(words[i + 1]));
  return history;
}

std::string EncodeHistory(FileHistory history) {
  while (history.size() > kVersionsMax)
    history.erase(std::ranges::min_element(history, {}, &FileHistory::value_type::second));
  std::string text;
  for (const auto& [digest, revision] : history)
    text.append(digest).append(" ").append(std::to_string(revision)).append(" ");
  return text;
}

FileRecord ParseRecord(std::string_view text) {
  FileRecord record;
  const std::vector<std::string_view> words = base::Split(text, ' ');
  for (size_t i = 0; i + 3 < words.size(); i += 4) {
    record.emplace(words[i], FileVersion{std::string(words[i + 1]), RevisionIn(words[i + 2]),
                                         words[i + 3] == kAddedByCommand});
  }
  return record;
}

std::string EncodeRecord(const FileRecord& record) {
  std::string text;
  for (const auto& [entry, version] : record) {
    text.append(entry).append(" ").append(version.digest).append(" ");
    text.append(std::to_string(version.revision)).append(" ");
    text.append(version.added_by_command ? kAddedByCommand : kAddedByFile).append(" ");
  }
  return text;
}

// A configured value that the stored one does not override is an edit that has yet to be stated.
void ImportOldSettings(const DefinitionSet& definitions, FileRecords& records) {
  ForEachRecord(definitions, kSettingDefinitions, [&](const auto& name, const auto& bytes) {
    const std::vector<std::string> words = QuotedWordsIn(bytes);
    for (size_t i = 1; i < words.size(); ++i)
      records.entries[Prefixed(kSettingDefinitions, name)].emplace(DigestOfEntry(words[i]), 0);
  });
  ForEachRecord(definitions, kOldSettingRecords, [&](const auto& node, const auto& bytes) {
    const std::vector<std::string> words = QuotedWordsIn(bytes);
    for (size_t i = 0; i + 1 < words.size(); i += 2) {
      const std::string entry = Prefixed(kSettingDefinitions, words[i]);
      const std::string digest = DigestOfEntry(words[i + 1]);
      if (definitions.Find(entry) == nullptr || records.entries[entry].contains(digest))
        records.nodes[node][entry] = {digest, 0};
    }
  });
}

void ImportOldRecords(const DefinitionSet& definitions, FileRecords& records) {
  ImportOldSettings(definitions, records);
  ForEachRecord(definitions, kOldUserRecords, [&](const auto& node, const auto& bytes) {
    FileRecord& record = records.nodes[node];
    for (const std::string_view line : base::Split(bytes, '\n')) {
      const std::vector<std::string_view> words = base::Split(line, ' ');
      if (words.size() < 2) continue;
      const std::string entry = Prefixed(kUserDefinitions, words[0]);
      record[entry] = {std::string(words[1]), 0};
      records.old_users[entry].emplace(words[1]);
    }
  });
  ForEachRecord(definitions, kOldPasswordRecords, [&](const auto& node, const auto& hash) {
    records.nodes[node][std::string(kPasswordEntry)] = {DigestOfEntry(hash), 0};
  });
  for (auto& [node, record] : records.nodes) {
    for (auto& [entry, version] : record) {
      records.entries[entry].emplace(version.digest, 0);
      version.added_by_command = true;  // It may have been: 0.4.0 does not record that.
    }
  }
}

std::vector<std::string> OutdatedRecords(const DefinitionSet& present, const std::string& node,
                                         const std::set<std::string>& members) {
  std::vector<std::string> former = present.NamesWith(kNodeRecords);
  std::erase_if(former, [&](const std::string& name) {
    return members.contains(name.substr(kNodeRecords.size()));
  });
  std::ranges::stable_sort(former, {},
                           [&](const std::string& name) { return present.Find(name)->revision; });
  former.resize(former.size() - std::min(former.size(), kFormerRecordsMax));

  std::set<std::string> names(former.begin(), former.end());
  // With this record, a node of 0.4.0 would drop shared values that it takes for unused.
  const std::string own = Prefixed(kOldSettingRecords, node);
  if (present.Find(own) != nullptr) names.insert(own);
  const bool all_are_upgraded = std::ranges::all_of(members, [&](const std::string& member) {
    return member == node || present.Find(Prefixed(kNodeRecords, member)) != nullptr;
  });
  if (!all_are_upgraded) return {names.begin(), names.end()};
  for (const auto prefix :
       {kOldUserRecords, kOldPasswordRecords, kOldSettingRecords, kOldGrowthRecord}) {
    for (std::string& name : present.NamesWith(prefix)) names.insert(std::move(name));
  }
  return {names.begin(), names.end()};
}

}  // namespace

std::string DigestOfEntry(std::string_view text) {
  return acl::Sha256(text).substr(0, kDigestDigits);
}

FileRecords::FileRecords(const DefinitionSet& definitions) {
  ForEachRecord(definitions, kEntryHistories, [this](const auto& entry, const auto& bytes) {
    entries[entry] = ParseHistory(bytes);
  });
  ImportOldRecords(definitions, *this);
  ForEachRecord(definitions, kNodeRecords, [this](const auto& node, const auto& bytes) {
    nodes[node] = ParseRecord(bytes);
    upgraded.insert(node);
  });
}

bool FileRecords::HasEntry(std::string_view node, std::string_view entry) const {
  const auto record = nodes.find(node);
  if (record == nodes.end()) return false;
  const auto version = record->second.find(entry);
  return version != record->second.end() && version->second.digest != kAbsentDigest;
}

std::vector<DefinitionChange> StoreRecords(const DefinitionSet& present, const FileRecords& records,
                                           const std::string& node,
                                           const std::set<std::string>& members) {
  std::vector<DefinitionChange> changes;
  const auto store = [&](std::string name, std::string bytes) {
    const Definition* const stored = present.Find(name);
    if (stored == nullptr || stored->bytes != bytes)
      changes.push_back({std::move(name), std::move(bytes)});
  };
  for (const auto& [entry, history] : records.entries) {
    if (!history.empty()) store(Prefixed(kEntryHistories, entry), EncodeHistory(history));
  }
  store(Prefixed(kNodeRecords, node), EncodeRecord(records.nodes.at(node)));
  // Only a node that writes anyway tidies up, so that the others stay quiet.
  if (changes.empty()) return changes;
  for (std::string& name : OutdatedRecords(present, node, members))
    changes.push_back({std::move(name), std::nullopt});
  return changes;
}

uint64_t RevisionOfVersion(const DefinitionSet& definitions, std::string_view entry,
                           std::string_view digest) {
  const Definition* const stored = definitions.Find(Prefixed(kEntryHistories, entry));
  return stored == nullptr ? 0 : ParseHistory(stored->bytes)[std::string(digest)];
}

bool HasRecordOfUsers(const DefinitionSet& definitions, const std::string& node) {
  return definitions.Find(Prefixed(kNodeRecords, node)) != nullptr ||
         definitions.Find(Prefixed(kOldUserRecords, node)) != nullptr;
}

std::set<std::string> PasswordsOfOldNodes(const DefinitionSet& definitions) {
  std::set<std::string> hashes;
  ForEachRecord(definitions, kOldPasswordRecords,
                [&](const auto& /*node*/, const auto& hash) { hashes.insert(hash); });
  return hashes;
}

}  // namespace server::commands
