// Gives a standby its source's users, settings, functions and search indexes. They are in no log
// that a reader gets, so they are compared.
#pragma once

#include <optional>

#include "server/transfer/changes/segment.h"
#include "tools/standby/cluster_connection.h"

namespace standby {

// It has connections of its own, so it may run on any one thread.
class DefinitionMirror {
 public:
  DefinitionMirror(const administration::Context& context, const administration::Connector& source);

  server::LinkResult<void> Fetch();
  // Applies the result of the last Fetch, unless the standby has been promoted. One refused command
  // does not stop the others.
  server::LinkResult<void> Apply();

 private:
  using Commands = std::vector<client::Words>;

  server::LinkResult<Commands> PlanSetup(const server::StampedDefinitions& present);
  server::LinkResult<Commands> PlanFunctions();

  const administration::Arguments& arguments_;
  ClusterConnection source_;
  ClusterConnection standby_;
  std::optional<server::StampedDefinitions> wanted_;
};

}  // namespace standby
