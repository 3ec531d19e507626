// Decides which entries of a node's configuration are statements, without I/O. The latest
// statement about a user, the password or a shared setting replaces the stored one whole.
//
// Nodes cannot tell when a file was edited, so they compare it with the cluster's records
// (server/commands/file_records.h). An entry is a statement if it differs from the version that
// this node had, unless another node has stated it since then. A node without a record had no
// version, so it states only what no node has ever had. A user or password that is changed back
// counts only if it grants nothing, because that file may just be an old one.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "server/api/definition_set.h"
#include "server/platform/acl/users.h"

namespace server {

struct FileEntry {
  std::string text;  // What it states.
  std::string digest;
  std::set<std::string> old_digests = {};  // Release 0.4.0 has recorded it as one of these.
  bool operator==(const FileEntry&) const = default;
};
using FileEntries = std::map<std::string, FileEntry, std::less<>>;

struct FileOwner {
  std::string node;
  bool has_directory = false;    // It was a member before this start.
  bool shares_settings = false;  // Its CONFIG SET acts on all nodes.
  std::set<std::string> members = {};
  std::set<std::string> predecessors = {};  // Former members with its address.
};

// For the entries that a node has started with. Returns the stated users and settings, and the new
// records. `plain` has the default user as it is without any statement.
std::vector<DefinitionChange> StateEntries(const DefinitionSet& present, const FileOwner& owner,
                                           const FileEntries& entries, const acl::Users& plain);

// For a file that a command has written or loaded. It only updates the records, so that the next
// start does not take the file for an edit.
std::vector<DefinitionChange> RecordEntries(const DefinitionSet& present, const FileOwner& owner,
                                            const FileEntries& entries);

bool AreRecorded(const DefinitionSet& present, const FileOwner& owner, const FileEntries& entries);

}  // namespace server
