// Finds the cold values that a deferred command needs, and fetches them while it waits in the
// LockQueue.
#pragma once

#include <string>

#include "base/function_ref.h"
#include "server/call/cold_values.h"
#include "server/partition/execution/deferred.h"
#include "server/partition/participant/participant.h"
#include "server/partition/replica/host_owner.h"

namespace server {

class AwaitedValues {
 public:
  AwaitedValues(const HostStatus& status, Partition& partition, Participant& participant)
      : status_(status), partition_(partition), participant_(participant) {}

  // Whether the command needs a cold value, or may find one.
  bool MayAwait(KeyUse use) const;
  // Returns true once the command can run without waiting for the disk or for room. Fetched values
  // take memory, so only the first command that waits may always fetch.
  bool AreAtHand(Deferred& command, bool is_first);
  // Loads what a step that locks needs. Returns the error for the client, or an empty string.
  std::string Load(const StepRequest& step);
  // Whether the command may find cold values that it does not name, and can be run again then.
  bool MayMiss(const Deferred& command) const;

 private:
  using Visit = base::FunctionRef<void(int database, storage::ItemHead&)>;

  bool HasRoom(Deferred& command);
  bool ReserveReads(Deferred& command, size_t bytes);
  void ForEachOf(const Deferred& command, Visit visit);
  void ForEachOf(const StepRequest& step, Visit visit);

  const HostStatus& status_;
  Partition& partition_;
  Participant& participant_;
};

}  // namespace server
