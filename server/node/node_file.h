// This node's configuration, as far as the cluster has yet to store it (file_statements.h). Until
// then the node applies it ahead, so an edit counts from the first client on, and without a
// majority.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "server/api/definition_set.h"
#include "server/cluster/membership/registry.h"
#include "server/node/file_statements.h"

namespace server {

class NodeFile {
 public:
  NodeFile(FileOwner owner, FileEntries entries, acl::Users plain)
      : owner_(std::move(owner)),
        plain_(std::move(plain)),
        started_with_(entries),
        entries_(std::move(entries)) {}

  void OnRegistry(const Registry& registry);
  void OnRecordsChanged() { may_differ_ = true; }
  void OnWritten(FileEntries entries);  // See RecordEntries.
  void OnStored() { started_with_.reset(); }

  // Whether the cluster lacks something that this node may store. It is fast unless an input has
  // changed.
  bool HasChanges(const DefinitionSet& present);
  // The definitions as they will be once this node's statements are stored.
  DefinitionsPtr Ahead(const DefinitionsPtr& present) const;
  // Runs `edit` behind this node's changes, and returns both. A command is thus never overtaken by
  // the file that its node started with. Call OnStored once they are committed.
  DefinitionChanges Before(const DefinitionEdit& edit, const DefinitionSet& present) const;

  bool is_member() const { return owner_.members.contains(owner_.node); }

 private:
  std::vector<DefinitionChange> ApplyTo(DefinitionSet& definitions) const;

  FileOwner owner_;
  const acl::Users plain_;
  std::optional<FileEntries> started_with_;  // Until their statements are stored.
  FileEntries entries_;
  uint64_t registry_revision_ = 0;
  bool may_differ_ = true;
};

}  // namespace server
