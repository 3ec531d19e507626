#include "server/node/node_file.h"

#include <algorithm>
#include <cassert>
#include <iterator>
#include <memory>

namespace server {

void NodeFile::OnRegistry(const Registry& registry) {
  if (std::exchange(registry_revision_, registry.revision) == registry.revision) return;
  const auto self = std::ranges::find(registry.nodes, owner_.node, &RegistryNode::name);
  const bool has_address = self != registry.nodes.end() && !self->stable_name.empty();
  owner_.members.clear();
  owner_.predecessors.clear();
  for (const RegistryNode& node : registry.nodes) {
    if (node.state != RegistryNode::State::kRemoved) {
      owner_.members.insert(node.name);
    } else if (has_address && node.stable_name == self->stable_name) {
      owner_.predecessors.insert(node.name);
    }
  }
}

void NodeFile::OnWritten(FileEntries entries) {
  entries_ = std::move(entries);
  may_differ_ = true;
}

bool NodeFile::HasChanges(const DefinitionSet& present) {
  if (!may_differ_ || !is_member()) return false;
  DefinitionSet copy = present;
  may_differ_ = !ApplyTo(copy).empty();
  if (!may_differ_) started_with_.reset();
  return may_differ_;
}

DefinitionsPtr NodeFile::Ahead(const DefinitionsPtr& present) const {
  if (!started_with_) return present;
  const auto ahead = std::make_shared<DefinitionSet>(*present);
  ApplyTo(*ahead);
  return ahead;
}

DefinitionChanges NodeFile::Before(const DefinitionEdit& edit, const DefinitionSet& present) const {
  assert(is_member());  // Removed nodes may not write.
  if (!may_differ_) return edit(present);
  DefinitionSet ahead = present;
  std::vector<DefinitionChange> changes = ApplyTo(ahead);
  DefinitionChanges edited = edit(ahead);
  if (!edited) return edited;
  std::ranges::move(*edited, std::back_inserter(changes));
  return changes;
}

// The set keeps its revision, because the changes become part of the next one.
std::vector<DefinitionChange> NodeFile::ApplyTo(DefinitionSet& definitions) const {
  std::vector<DefinitionChange> all;
  const auto apply = [&](std::vector<DefinitionChange> changes) {
    for (DefinitionChange& change : changes) {
      definitions.all.erase(change.name);
      if (change.bytes) definitions.all[change.name] = {*change.bytes, definitions.revision + 1};
      all.push_back(std::move(change));
    }
  };
  // Once a written file is recorded, the file of the start would look like an edit of it.
  const bool is_written = started_with_ != entries_;
  if (started_with_ && !(is_written && AreRecorded(definitions, owner_, entries_)))
    apply(StateEntries(definitions, owner_, *started_with_, plain_));
  if (is_written) apply(RecordEntries(definitions, owner_, entries_));
  return all;
}

}  // namespace server
