// Measures the replies of a transaction's commands by running them and undoing their changes.
// Nobody may refuse such a reply after the decision, so its memory is reserved before.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "server/call/cold_values.h"
#include "server/partition/execution/partition.h"

namespace server {

struct ReplySize {
  size_t bytes = 0;
  bool lacks_memory = false;  // The command could not run here, and needs at least `bytes`.
};

struct DryRunOptions {
  int64_t now_ms = 0;
  int resp_version = 2;
  size_t bytes_max = SIZE_MAX;  // The commands behind that many bytes of replies do not run.
};

size_t BytesOfKeys(const storage::Keyspace& keyspace, const KeyUse& use);

// The caller must hold the locks of the commands' keys. A command that needs more than its keys,
// such as a flush, does not run. Like one behind a lack of memory, it has the size 0. A command on
// cold values has the size of its keys.
std::vector<ReplySize> MeasureReplies(Partition& partition, std::span<const KeyUse> commands,
                                      const DryRunOptions& options);

}  // namespace server
