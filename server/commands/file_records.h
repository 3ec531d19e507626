// What the cluster remembers of its nodes' configurations, so that it can tell an edit from an old
// file. server/node/file_statements.h has the rule.
//
// An entry is one thing that a configuration says: "acl/<user>", "aclfile", "requirepass" or
// "setting/<name>".
// A version is the digest of an entry's text, with the revision at which a file last stated it.
//
//   files/node/<node id>   entry | digest | revision | "file" or "command", for each of its entries
//   files/entry/<entry>    digest | revision, for each version that any node has had
//
// The words are separated by spaces. A history is never deleted, or an old file would look new.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/definition_set.h"

namespace server::commands {

inline constexpr std::string_view kFileDefinitions = "files/";
inline constexpr std::string_view kPasswordEntry = "requirepass";  // Its text is the hash.
inline constexpr std::string_view kAclFileEntry = "aclfile";       // It has no text.
inline constexpr std::string_view kAbsentDigest = "-";             // A file lacks the entry.

std::string DigestOfEntry(std::string_view text);

struct FileVersion {
  std::string digest = std::string(kAbsentDigest);
  uint64_t revision = 0;
  bool added_by_command = false;  // As by ACL SAVE. The operator's own file may lack the entry.
};
using FileRecord = std::map<std::string, FileVersion, std::less<>>;  // By entry.
using FileHistory = std::map<std::string, uint64_t, std::less<>>;    // Revisions, by digest.

struct FileRecords {
  // Includes what release 0.4.0 has recorded. Those versions have the revision 0.
  explicit FileRecords(const DefinitionSet& definitions);

  bool HasEntry(std::string_view node, std::string_view entry) const;

  std::map<std::string, FileRecord, std::less<>> nodes;
  std::map<std::string, FileHistory, std::less<>> entries;
  // The digests of users in the records of 0.4.0, by entry. They go with the last such node.
  std::map<std::string, std::set<std::string>, std::less<>> old_users;
  std::set<std::string> upgraded;  // The nodes whose record is not one of 0.4.0.
};

// The changes that store the histories and the record of `node`, and drop outdated records.
std::vector<DefinitionChange> StoreRecords(const DefinitionSet& present, const FileRecords& records,
                                           const std::string& node,
                                           const std::set<std::string>& members);

// The revision at which a file last stated this version, or 0.
uint64_t RevisionOfVersion(const DefinitionSet& definitions, std::string_view entry,
                           std::string_view digest);
// False before the node's first start with release 0.4.0 or a later one.
bool HasRecordOfUsers(const DefinitionSet& definitions, const std::string& node);
// Release 0.4.0 accepts the `requirepass` of every node. These are their hashes.
std::set<std::string> PasswordsOfOldNodes(const DefinitionSet& definitions);

}  // namespace server::commands
