// Gives a standby its source's users, settings, functions and search indexes. They are in no log
// that a reader gets, so they are compared.
#pragma once

#include <vector>

#include "server/transfer/changes/segment.h"
#include "tools/standby/cluster_connection.h"

namespace standby {

// It has connections of its own, so it may run on any one thread.
class DefinitionMirror {
 public:
  DefinitionMirror(const administration::Context& context, const administration::Connector& source);

  // Only a source that still has the standby's data may take its users and functions away. So it
  // does nothing for any other, unless that source's base is about to be loaded. One refused
  // command does not stop the others.
  server::LinkResult<void> Run(bool precedes_base = false);

 private:
  using Commands = std::vector<client::Words>;

  server::LinkResult<void> Apply();
  server::LinkResult<Commands> PlanSetup(const server::StampedDefinitions& present);
  server::LinkResult<Commands> PlanFunctions();

  const administration::Arguments& arguments_;
  ClusterConnection source_;
  ClusterConnection standby_;
  server::StampedDefinitions wanted_;
};

}  // namespace standby
