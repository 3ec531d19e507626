// The condition under which a reply may be sent.
#pragma once

#include <cstdint>

#include "raft/core/types.h"

namespace server {

// A gate opens when entry `index` is committed and ReadIndex round `read` is confirmed.
struct Gate {
  raft::Index index = 0;
  uint64_t read = 0;
  bool operator==(const Gate&) const = default;
  bool open() const { return index == 0 && read == 0; }
  // Whether a closed gate fails when leadership and the entries above `above` are lost. A round is
  // valid only in its own term.
  bool FailsAbove(raft::Index above) const { return index > above || read != 0; }
};

enum class GateFailure {
  kNotExecuted,  // The command was a read, or another leader permanently replaced its entry.
  kUnknown,      // This replica cannot tell whether the entry commits.
};

}  // namespace server
