// Runs a batch of commands on its partition's leader, like a client's pipeline.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "server/partition/partition.h"

namespace server {

struct AdmittedBatch {
  std::string_view commands;  // See command_batch.h.
  bool may_write = false;
  bool forwarded = false;  // Its clients belong to another node.
};

// Appends the results to `out` and returns their gate. Returns nullopt, and runs nothing, if the
// batch is malformed. `after_write` serves the clients that a write has unblocked.
std::optional<Gate> RunBatch(const AdmittedBatch& batch, Partition& partition, std::string& out,
                             base::FunctionRef<void()> after_write);

}  // namespace server
